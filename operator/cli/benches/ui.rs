//! Measures the pages of `kubectl pvecm ui`, beside the text commands that show the same.
//!
//! The built plugin reads from the mock API server of the tests. The times for reading and
//! rendering are those of the `Server-Timing` header. Run it with `cargo xtask bench ui`.

#![expect(clippy::unwrap_used, reason = "a benchmark ends at the first thing that goes wrong")]
#![expect(dead_code, reason = "the modules are shared with the tests, which use all of them")]

#[path = "../tests/online/ui/client.rs"]
mod client;
#[path = "../tests/online/ui/fixture.rs"]
mod fixture;
#[path = "../tests/online/plugin.rs"]
mod plugin;
#[path = "../tests/online/server.rs"]
mod server;

use std::collections::HashMap;
use std::sync::Mutex;
use std::time::Instant;

use client::Ui;
use plugin::Plugin;
use server::{Server, look_up};

const RUNS: usize = 9;
const GUESTS: u32 = 5_000;
/// The numbers of nodes and links. Every path has a measurement.
const SIZES: [(u32, u32); 3] = [(3, 2), (32, 2), (64, 8)];
/// Each page, and the text command that shows the same.
const PAGES: [(&str, &str); 3] = [
    ("status?cluster=pve/prod", "status prod --links"),
    ("change?cluster=pve/prod&uid=c-7", "plan prod --diff"),
    ("whatif?cluster=pve/prod&lose=n1", "whatif prod --lose n1"),
];

fn main() {
    println!("medians of {RUNS} runs, in ms");
    println!(
        "{:>6} {:>7} {:>7} {:>7} {:>7} {:>9}",
        "size", "page", "KiB", "read", "render", "command"
    );
    for (nodes, links) in SIZES {
        let plugin = Plugin::new(&serve(fixture::objects(nodes, links)).url());
        let ui = Ui::start(plugin.command("ui"));
        for (page, command) in PAGES {
            let responses = [(); RUNS].map(|()| ui.get(page));
            assert!(responses.iter().all(|response| response.status == 200));
            let [read, render] = ["read;dur=", "render;dur="].map(|key| {
                median(responses.each_ref().map(|response| {
                    let mut times = response.header("server-timing").split(", ");
                    times.find_map(|time| time.strip_prefix(key)).unwrap().parse().unwrap()
                }))
            });
            let command = median([(); RUNS].map(|()| {
                let began = Instant::now();
                plugin.run(command).success();
                began.elapsed().as_secs_f64() * 1e3
            }));
            let size = format!("{nodes}x{links}");
            let name = page.split('?').next().unwrap();
            let kib = responses[0].body.len() / 1024;
            println!("{size:>6} {name:>7} {kib:>7} {read:>7.1} {render:>7.1} {command:>9.1}");
        }
    }
    for (nodes, links) in SIZES {
        measure_history(nodes, links);
    }
}

/// The whole request for the guests' history, from connecting to the last byte.
fn measure_history(nodes: u32, links: u32) {
    let mut objects = fixture::objects(nodes, links);
    fixture::add_guests(&mut objects, GUESTS);
    let plugin = Plugin::new(&serve(objects).url());
    let ui = Ui::start(plugin.command("ui"));
    let millis = median([(); RUNS].map(|()| {
        let began = Instant::now();
        assert!(ui.get("guests?cluster=pve/prod").body.contains("web-100"));
        began.elapsed().as_secs_f64() * 1e3
    }));
    println!("{nodes}x{links}: the history of {GUESTS} guests opens in {millis:.1}");
}

/// The server encodes each response only once, so that its own time does not count.
fn serve(objects: Vec<serde_json::Value>) -> Server {
    let responses = Mutex::new(HashMap::new());
    Server::start(move |request| {
        let mut responses = responses.lock().unwrap();
        let entry = responses.entry(request.path.clone());
        entry.or_insert_with(|| look_up(&request.path, &objects)).clone()
    })
}

fn median(mut times: [f64; RUNS]) -> f64 {
    times.sort_by(f64::total_cmp);
    times[RUNS / 2]
}
