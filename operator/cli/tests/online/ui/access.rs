//! Only the browser that opened the printed address gets an answer.

use super::{CHANGE, STATUS, Setup, assert_has, fixture};

/// Each kind of route, and one that does not exist.
const ROUTES: [(&str, &str); 5] = [
    ("GET", STATUS),
    ("GET", "events/status"),
    ("GET", "assets/live.js"),
    ("GET", "nothing/here/either"),
    ("POST", CHANGE),
];

/// Asserts that every route refuses these headers without asking the API server.
#[track_caller]
fn assert_refused(setup: &Setup, headers: &[&str], reason: &str) {
    setup.server.take_requests();
    for (method, page) in ROUTES {
        let response = setup.ui.send(method, &setup.ui.path(page), headers);
        assert_eq!(response.status, 403, "{method} {page} with {headers:?}");
        assert_has(&response.body, reason);
    }
    assert_eq!(setup.server.take_requests().len(), 0);
}

#[test]
fn the_token_is_exchanged_for_a_cookie_that_other_local_servers_do_not_get() {
    let Setup { ui, .. } = Setup::new(fixture::objects(3, 2));
    assert!(ui.host.starts_with("127.0.0.1:"), "{}", ui.host);
    let entry = ui.send("GET", &ui.printed, &[&ui.host_header()]);
    assert_eq!((entry.status, entry.header("location")), (303, &*ui.path("status")));
    let attributes = format!("; Path={}/; HttpOnly; SameSite=Strict", ui.prefix);
    assert_has(entry.header("set-cookie"), &attributes);
    assert!(ui.prefix.len() > 16, "{}", ui.prefix);
    assert_eq!(ui.get(STATUS).status, 200);
}

#[test]
fn a_request_without_the_token_or_with_that_of_another_run_is_refused() {
    let [setup, other] = [(); 2].map(|()| Setup::new(fixture::objects(3, 2)));
    let ui = &setup.ui;
    let host = setup.ui.host_header();
    for path in ["/", "/?token=", &other.ui.printed, &ui.printed[..ui.printed.len() - 1]] {
        let response = ui.send("GET", path, &[&host]);
        assert_eq!((response.status, response.header("set-cookie")), (403, ""), "{path}");
        assert!(!response.body.contains(&ui.prefix));
    }
    let origin = format!("Origin: http://{}", ui.host);
    for cookie in ["Accept: */*", "Cookie: pvecm=", &other.ui.cookie] {
        assert_refused(&setup, &[&host, &origin, cookie], "open the complete address");
    }
}

#[test]
fn a_foreign_host_is_refused_even_with_the_cookie_or_the_token() {
    let setup = Setup::new(fixture::objects(3, 2));
    let ui = &setup.ui;
    for name in ["site.example", "127.0.0.1.site.example", "site.example@localhost", "10.0.0.1"] {
        let host = format!("Host: {name}");
        let origin = format!("Origin: http://{name}");
        assert_refused(&setup, &[&host, &origin, &ui.cookie], "only as 127.0.0.1 or localhost");
        assert_eq!(ui.send("GET", &ui.printed, &[&host]).status, 403);
    }
    assert_refused(&setup, &[&ui.cookie], "only as 127.0.0.1 or localhost");
    let through_a_tunnel = ["Host: localhost:8080", "Origin: http://localhost:8080", &ui.cookie];
    assert_eq!(ui.send("POST", &ui.path(CHANGE), &through_a_tunnel).status, 303);
}

#[test]
fn a_foreign_origin_and_a_form_without_one_are_refused_even_with_the_cookie() {
    let setup = Setup::new(fixture::objects(3, 2));
    let ui = &setup.ui;
    let host = setup.ui.host_header();
    let form = "Content-Type: application/x-www-form-urlencoded";
    for origin in ["https://site.example", "http://127.0.0.1:1", "null"] {
        let origin = format!("Origin: {origin}");
        assert_refused(&setup, &[&host, &ui.cookie, &origin, form], "does not come from this page");
    }
    assert_eq!(ui.send("POST", &ui.path(CHANGE), &[&host, &ui.cookie, form]).status, 403);
    assert_eq!(setup.writes().len(), 0);
}

#[test]
fn no_response_may_be_framed_or_cached_or_load_anything_from_elsewhere() {
    let Setup { ui, .. } = Setup::new(fixture::objects(3, 2));
    let refused = ui.send("GET", "/", &[]);
    for response in [ui.get(STATUS), ui.get("assets/style.css"), ui.get("nothing"), refused] {
        let policy = response.header("content-security-policy");
        assert!(policy.starts_with("default-src 'none'; script-src 'self'; "), "{policy}");
        assert_has(policy, "frame-ancestors 'none'");
        assert!(!policy.contains("unsafe") && !response.body.contains("://"), "{response:?}");
        assert_eq!(response.header("cache-control"), "no-store");
    }
}
