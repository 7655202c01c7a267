//! Chooses the proxy for the API server by the rules of Go's HTTP client, which kubectl uses.
//!
//! kube matches `NO_PROXY` against the address of the proxy instead of the server. hyper-util's
//! matcher knows no ports, and its `*` does not cover IP addresses.

use std::net::IpAddr;

use anyhow::{Context as _, Result};
use http::Uri;
use hyper_util::client::proxy::matcher::{Intercept, Matcher};
use ipnet::IpNet;

const SCHEMES: [&str; 4] = ["http", "https", "socks5", "socks5h"];

/// The proxy for `server`, if any. `proxy-url` always applies. The environment variables do not
/// apply to loopback addresses, nor to the hosts in `NO_PROXY`.
pub fn choose(
    server: &Uri,
    proxy_url: Option<&str>,
    environment: impl Fn(&str) -> Option<String>,
) -> Result<Option<Intercept>> {
    if let Some(url) = proxy_url {
        return parse(url, server, "proxy-url in the kubeconfig").map(Some);
    }
    let variable = |name: &str| {
        let set = |name: &str| environment(name).filter(|value| !value.is_empty());
        set(name).or_else(|| set(&name.to_lowercase()))
    };
    let is_plain = server.scheme_str() == Some("http");
    let (name, default_port) = if is_plain { ("HTTP_PROXY", 80) } else { ("HTTPS_PROXY", 443) };
    let host = server.host().unwrap_or_default().trim_matches(['[', ']']).to_lowercase();
    let port = server.port_u16().unwrap_or(default_port);
    let no_proxy = variable("NO_PROXY").unwrap_or_default().to_lowercase();
    let is_direct =
        is_loopback(&host) || no_proxy.split(',').any(|entry| matches(entry.trim(), &host, port));
    variable(name).filter(|_| !is_direct).map(|url| parse(&url, server, name)).transpose()
}

/// The error does not quote the URL, because it may contain a password.
fn parse(url: &str, server: &Uri, origin: &str) -> Result<Intercept> {
    let proxy = Matcher::builder().all(url).build().intercept(server);
    let is_supported =
        |proxy: &Intercept| SCHEMES.contains(&proxy.uri().scheme_str().unwrap_or_default());
    proxy.filter(is_supported).with_context(|| {
        format!("{origin} is not a valid proxy URL; use http://, https:// or socks5://HOST:PORT")
    })
}

fn is_loopback(host: &str) -> bool {
    host == "localhost" || host.parse().is_ok_and(|ip: IpAddr| ip.to_canonical().is_loopback())
}

/// Whether an entry of `NO_PROXY` covers the server.
fn matches(entry: &str, host: &str, port: u16) -> bool {
    if entry == "*" {
        return true;
    }
    let address = host.parse::<IpAddr>().ok();
    if let Ok(network) = entry.parse::<IpNet>() {
        return address.is_some_and(|address| network.contains(&address));
    }
    let name = match entry.rsplit_once(':').filter(|_| entry.parse::<IpAddr>().is_err()) {
        Some((name, only_port)) if only_port.parse() == Ok(port) => name,
        Some(_) => return false,
        None => entry,
    };
    if address.is_some() {
        return name.trim_matches(['[', ']']).parse().ok() == address;
    }
    // `example.com` covers that name and its subdomains. `.example.com` covers only subdomains.
    match name.strip_prefix("*.").or_else(|| name.strip_prefix('.')) {
        Some(domain) => host.ends_with(&format!(".{domain}")),
        None => !name.is_empty() && (host == name || host.ends_with(&format!(".{name}"))),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn chosen(server: &str, proxy_url: Option<&str>, set: &[(&str, &str)]) -> Option<String> {
        let environment = |name: &str| {
            set.iter().find(|(variable, _)| *variable == name).map(|(_, value)| (*value).to_owned())
        };
        let proxy = choose(&server.parse().unwrap(), proxy_url, environment).unwrap();
        proxy.map(|proxy| proxy.uri().to_string())
    }

    #[test]
    fn no_proxy_is_matched_against_the_server() {
        for (server, no_proxy, is_direct) in [
            ("k8s.example.com", "", false),
            ("k8s.example.com", "proxy.test", false),
            ("k8s.example.com", "other, Example.COM,", true),
            ("k8s.example.com", "ample.com", false),
            ("k8s.example.com", "*.example.com", true),
            ("example.com", ".example.com", false),
            ("example.com", "example.com:443", true),
            ("example.com:6443", "example.com:443", false),
            ("192.0.2.7:6443", "192.0.2.0/24", true),
            ("192.0.2.7:6443", "192.0.2.7:6443", true),
            ("192.0.2.7:6443", "2.7", false),
            ("192.0.2.7:6443", "*", true),
            ("[2001:db8::7]:6443", "2001:db8::7", true),
            ("[2001:db8::7]:6443", "[2001:db8::7]:6443", true),
            ("localhost:6443", "", true),
            ("127.0.0.2:6443", "", true),
            ("[::1]:6443", "", true),
        ] {
            let set = [("HTTPS_PROXY", "proxy.test:3128"), ("no_proxy", no_proxy)];
            let expected = (!is_direct).then_some("http://proxy.test:3128/");
            let proxy = chosen(&format!("https://{server}"), None, &set);
            assert_eq!(proxy.as_deref(), expected, "{server} with NO_PROXY={no_proxy}");
        }
    }

    #[test]
    fn the_scheme_of_the_server_selects_the_variable() {
        let set = [("https_proxy", "http://a:1"), ("HTTP_PROXY", "http://b:2")];
        assert_eq!(chosen("https://example.com", None, &set).unwrap(), "http://a:1/");
        assert_eq!(chosen("http://example.com", None, &set).unwrap(), "http://b:2/");
        assert_eq!(chosen("https://example.com", None, &[("ALL_PROXY", "http://c:3")]), None);
    }

    #[test]
    fn proxy_url_overrides_the_environment() {
        let set = [("HTTPS_PROXY", "http://a:1"), ("NO_PROXY", "*")];
        let proxy = chosen("https://127.0.0.1", Some("socks5://user:secret@b:2"), &set);
        assert_eq!(proxy.unwrap(), "socks5://b:2/");
    }
}
