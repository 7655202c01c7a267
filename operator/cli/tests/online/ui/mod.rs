//! `kubectl pvecm ui`, asked over HTTP. The lab scenarios `ui` use a real browser.

mod access;
mod approval;
mod client;
mod escaping;
pub mod fixture;
mod guests;
mod pages;

use std::sync::{Arc, Mutex};

use serde_json::Value;

use self::client::Ui;
use crate::plugin::Plugin;
use crate::server::{Server, look_up};

const STATUS: &str = "status?cluster=pve/prod";
/// The page of the fixture's waiting change.
const CHANGE: &str = "change?cluster=pve/prod&uid=c-7";

/// The page, with a mock API server whose objects the test can replace.
struct Setup {
    ui: Ui,
    plugin: Plugin,
    server: Server,
    objects: Arc<Mutex<Vec<Value>>>,
}

impl Setup {
    fn new(objects: Vec<Value>) -> Self {
        let objects = Arc::new(Mutex::new(objects));
        let shared = Arc::clone(&objects);
        let server = Server::start(move |request| look_up(&request.path, &shared.lock().unwrap()));
        let plugin = Plugin::new(&server.url());
        Self { ui: Ui::start(plugin.command("ui --request-timeout 0")), plugin, server, objects }
    }

    fn edit(&self, name: &str, edit: impl FnOnce(&mut Value)) {
        let mut objects = self.objects.lock().unwrap();
        edit(objects.iter_mut().find(|object| object["metadata"]["name"] == name).unwrap());
    }

    /// The bodies of the writes since the last call.
    fn writes(&self) -> Vec<Value> {
        let requests = self.server.take_requests();
        let writes = requests.iter().filter(|request| request.method != "GET");
        writes.map(|request| serde_json::from_slice(&request.body).unwrap()).collect()
    }
}

#[track_caller]
fn assert_has(text: &str, expected: &str) {
    assert!(text.contains(expected), "no `{expected}` in: {text}");
}
