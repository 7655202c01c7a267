//! An API server on loopback that answers with stored objects and stores no write.

use std::io::{BufRead as _, BufReader, Read as _, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::thread;

use serde_json::{Value, json};

/// Serves until the test process ends.
pub fn serve(objects: Vec<Value>) -> SocketAddr {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = listener.local_addr().unwrap();
    thread::spawn(move || {
        for connection in listener.incoming() {
            answer(&connection.unwrap(), &objects);
        }
    });
    address
}

fn answer(mut connection: &TcpStream, objects: &[Value]) {
    let target = read_request(connection);
    let body = body(target.split('?').next().unwrap(), objects).to_string();
    let length = body.len();
    let head = format!("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: {length}\r\n\r\n");
    connection.write_all((head + &body).as_bytes()).unwrap();
}

fn body(path: &str, objects: &[Value]) -> Value {
    if path == "/apis/coordination.k8s.io/v1/leases" {
        // The leader Lease of a running operator.
        let spec =
            json!({"holderIdentity": "operator", "renewTime": "2999-01-01T00:00:00.000000Z"});
        return json!({"metadata": {}, "items": [{"metadata": {}, "spec": spec}]});
    }
    let mut parts =
        path.strip_prefix("/apis/pvecm.io/v1alpha1/namespaces/pve/").unwrap().split('/');
    let kind = parts.next().unwrap().trim_end_matches('s');
    let is_of_kind = |object: &&Value| object["kind"].as_str().unwrap().eq_ignore_ascii_case(kind);
    let mut found = objects.iter().filter(is_of_kind);
    match parts.next() {
        Some(name) => found.find(|object| object["metadata"]["name"] == name).unwrap().clone(),
        None => json!({"metadata": {}, "items": found.collect::<Vec<_>>()}),
    }
}

/// Reads one request to its end, and returns its path and query.
fn read_request(connection: &TcpStream) -> String {
    let mut reader = BufReader::new(connection);
    let lines = reader.by_ref().lines().map(Result::unwrap);
    let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
    let length = head.iter().find_map(|line| line.strip_prefix("content-length: "));
    reader.read_exact(&mut vec![0; length.map_or(0, |length| length.parse().unwrap())]).unwrap();
    head[0].split(' ').nth(1).unwrap().to_owned()
}
