//! Runs `kubectl pvecm ui`, and sends it requests with full control over their headers.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::TcpStream;
use std::process::{Child, Command, Stdio};
use std::time::Duration;

use serde_json::Value;

/// A running `ui` whose token was exchanged for the cookie. It is killed on drop.
pub struct Ui {
    process: Child,
    /// The address and port.
    pub host: String,
    /// The path and query that it printed.
    pub printed: String,
    /// The directory of the pages.
    pub prefix: String,
    /// The `Cookie` header.
    pub cookie: String,
}

/// An HTTP response.
#[derive(Debug)]
pub struct Response {
    pub status: u16,
    head: String,
    pub body: String,
}

impl Ui {
    pub fn start(mut command: Command) -> Self {
        let mut process = command.stdout(Stdio::piped()).stderr(Stdio::null()).spawn().unwrap();
        let mut url = String::new();
        BufReader::new(process.stdout.take().unwrap()).read_line(&mut url).unwrap();
        let url = url.trim().strip_prefix("http://").expect("ui prints its address");
        let (host, printed) = url.split_at(url.find('/').unwrap());
        let host = host.to_owned();
        let printed = printed.to_owned();
        let mut ui = Self { process, host, printed, prefix: String::new(), cookie: String::new() };
        let entry = ui.send("GET", &ui.printed, &[&ui.host_header()]);
        entry.header("location").rsplit_once('/').unwrap().0.clone_into(&mut ui.prefix);
        ui.cookie = format!("Cookie: {}", entry.header("set-cookie").split(';').next().unwrap());
        ui
    }

    pub fn host_header(&self) -> String {
        format!("Host: {}", self.host)
    }

    pub fn path(&self, page: &str) -> String {
        format!("{}/{page}", self.prefix)
    }

    /// Requests a page as the user's browser does.
    pub fn get(&self, page: &str) -> Response {
        self.send("GET", &self.path(page), &[&self.host_header(), &self.cookie])
    }

    /// Submits the form of a page as the user's browser does.
    pub fn post(&self, page: &str) -> Response {
        let origin = format!("Origin: http://{}", self.host);
        self.send("POST", &self.path(page), &[&self.host_header(), &self.cookie, &origin])
    }

    /// The next hundred live updates of a page.
    pub fn updates(&self, page: &str) -> impl Iterator<Item = Value> + use<> {
        let path = self.path(&format!("events/{page}"));
        let stream = self.open("GET", &path, &[&self.host_header(), &self.cookie]);
        let lines = BufReader::new(stream).lines().map(Result::unwrap);
        lines.filter_map(|line| serde_json::from_str(line.strip_prefix("data: ")?).ok()).take(100)
    }

    /// Sends a request with exactly these headers.
    pub fn send(&self, method: &str, path: &str, headers: &[&str]) -> Response {
        let mut text = String::new();
        self.open(method, path, headers).take(16 << 20).read_to_string(&mut text).unwrap();
        let (head, body) = text.split_once("\r\n\r\n").unwrap();
        let status = head.split(' ').nth(1).unwrap().parse().unwrap();
        Response { status, head: head.to_owned(), body: body.to_owned() }
    }

    /// With HTTP/1.0, the body has no chunks and ends with the connection.
    fn open(&self, method: &str, path: &str, headers: &[&str]) -> TcpStream {
        let mut stream = TcpStream::connect(&self.host).unwrap();
        stream.set_read_timeout(Some(Duration::from_secs(60))).unwrap();
        let request = format!("{method} {path} HTTP/1.0");
        let lines = [&[request.as_str()], headers, &["", ""]].concat();
        stream.write_all(lines.join("\r\n").as_bytes()).unwrap();
        stream
    }
}

impl Drop for Ui {
    fn drop(&mut self) {
        // It may have exited already.
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

impl Response {
    /// The value of a header, or an empty string.
    pub fn header(&self, name: &str) -> &str {
        let mut lines = self.head.lines();
        lines.find_map(|line| line.strip_prefix(name)?.strip_prefix(": ")).unwrap_or_default()
    }

    /// The body without its tags.
    pub fn text(&self) -> String {
        self.body.split('<').filter_map(|tag| Some(tag.split_once('>')?.1)).collect()
    }
}
