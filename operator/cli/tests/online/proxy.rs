//! The plugin connects through HTTP and SOCKS proxies when kubectl would.
//!
//! The proxies forward every connection to the test's own server, whatever address it asks for.

use std::io::{self, Read as _, Write as _};
use std::net::{Shutdown, SocketAddr, TcpStream};
use std::sync::mpsc::{self, Receiver};
use std::thread;

use serde_json::json;

use crate::plugin::Plugin;
use crate::server::{Server, listen, one_cluster, read_request};

struct Proxy {
    address: SocketAddr,
    /// The target and the credentials of each connection.
    log: Receiver<String>,
}

impl Proxy {
    fn start(server: &Server, handshake: fn(&TcpStream) -> String) -> Self {
        let (sender, log) = mpsc::channel();
        let target = server.address;
        let address = listen(move |client| {
            sender.send(handshake(&client)).unwrap();
            let server = TcpStream::connect(target).unwrap();
            forward(client.try_clone().unwrap(), server.try_clone().unwrap());
            forward(server, client);
        });
        Self { address, log }
    }

    /// The last connection since the previous call, if there was one.
    fn last_connection(&self) -> Option<String> {
        self.log.try_iter().last()
    }
}

fn forward(mut from: TcpStream, mut to: TcpStream) {
    thread::spawn(move || io::copy(&mut from, &mut to).and_then(|_| to.shutdown(Shutdown::Write)));
}

fn http_handshake(mut client: &TcpStream) -> String {
    let request = read_request(client).unwrap();
    client.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
    let mut headers = request.headers.iter();
    let credentials = headers.find_map(|header| header.strip_prefix("Proxy-Authorization: "));
    format!("{} {} {}", request.method, request.path, credentials.unwrap_or("anonymous"))
}

fn read_bytes(mut client: &TcpStream, count: u8) -> Vec<u8> {
    let mut bytes = vec![0; count.into()];
    client.read_exact(&mut bytes).unwrap();
    bytes
}

/// RFC 1928 and RFC 1929, for an IPv4 target.
fn socks_handshake(mut client: &TcpStream) -> String {
    const PASSWORD: u8 = 2;
    let field = move || read_bytes(client, read_bytes(client, 1)[0]);
    assert_eq!(read_bytes(client, 1), [5]);
    let method = field()[0];
    client.write_all(&[5, method]).unwrap();
    let mut credentials = "anonymous".to_owned();
    if method == PASSWORD {
        assert_eq!(read_bytes(client, 1), [1]);
        credentials = String::from_utf8([field(), field()].join(&b':')).unwrap();
        client.write_all(&[1, 0]).unwrap();
    }
    assert_eq!(read_bytes(client, 4), [5, 1, 0, 1]);
    let target = read_bytes(client, 6);
    client.write_all(&[5, 0, 0, 1, 0, 0, 0, 0, 0, 0]).unwrap();
    format!("SOCKS {} {credentials}", u16::from_be_bytes([target[4], target[5]]))
}

#[test]
fn proxy_url_applies_even_to_loopback_and_despite_no_proxy() {
    let server = Server::with(one_cluster());
    let http = Proxy::start(&server, http_handshake);
    let socks = Proxy::start(&server, socks_handshake);
    let target = server.address;
    let port = server.address.port();
    for (proxy, prefix, expected) in [
        (&http, "http://", format!("CONNECT {target} anonymous")),
        (&http, "http://me:p%40ss@", format!("CONNECT {target} Basic bWU6cEBzcw==")),
        (&socks, "socks5://", format!("SOCKS {port} anonymous")),
        (&socks, "socks5://me:p%40ss@", format!("SOCKS {port} me:p@ss")),
    ] {
        let url = format!("{prefix}{}", proxy.address);
        let cluster = json!({"server": server.url(), "proxy-url": url});
        let plugin = Plugin::with_kubeconfig(&cluster, &json!({}));
        assert!(plugin.run_with("hosts", &[("NO_PROXY", "*")]).success().contains("n1"));
        assert_eq!(proxy.last_connection(), Some(expected));
    }
}

#[test]
fn the_environment_selects_a_proxy_unless_no_proxy_names_the_server() {
    let server = Server::with(one_cluster());
    // Proxy variables do not apply to loopback addresses. 0.0.0.0 is not one, yet a direct
    // connection to it stays on loopback and reaches the test's server.
    let target = format!("0.0.0.0:{}", server.address.port());
    let plugin = Plugin::new(&format!("http://{target}"));
    let http = Proxy::start(&server, http_handshake);
    let socks = Proxy::start(&server, socks_handshake);
    for (proxy, scheme) in [(&http, "http"), (&socks, "socks5")] {
        let url = format!("{scheme}://{}", proxy.address);
        for (no_proxy, is_proxied) in
            [("", true), ("127.0.0.1", true), ("other,0.0.0.0,", false), (&*target, false)]
        {
            let environment =
                [("HTTP_PROXY", &*url), ("HTTPS_PROXY", &*url), ("NO_PROXY", no_proxy)];
            assert!(plugin.run_with("hosts", &environment).success().contains("n1"));
            assert_eq!(proxy.last_connection().is_some(), is_proxied, "{url} {no_proxy}");
        }
    }
}

#[test]
fn the_environment_does_not_apply_to_a_loopback_server() {
    let server = Server::with(one_cluster());
    let proxy = Proxy::start(&server, http_handshake);
    let url = format!("http://{}", proxy.address);
    let environment = [("HTTP_PROXY", &*url), ("HTTPS_PROXY", &*url)];
    Plugin::new(&server.url()).run_with("hosts", &environment).success();
    assert_eq!(proxy.last_connection(), None);
}

#[test]
fn a_refusing_proxy_is_named_without_its_password() {
    let server = Server::with(one_cluster());
    let proxy = Server::start(|_| (407, String::new()));
    let url = format!("http://me:secret@{}", proxy.address);
    let cluster = json!({"server": server.url(), "proxy-url": url});
    let output = Plugin::with_kubeconfig(&cluster, &json!({})).run("hosts");
    output.assert_error(&format!("through the proxy {}: ", proxy.address));
    assert!(!output.stderr.contains("secret"), "{output:?}");
}
