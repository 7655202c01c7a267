//! Rare faults in the allocation of libqb's handles, made frequent by a preloaded library.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::command;

use crate::support::{apply, apply_sample, changes, lab, two_links, wait_ready};

const LIBRARY: &str = "/usr/lib/preloaded.so";
/// Makes `random()` return a constant for handles. libqb's timers and lists need distinct numbers.
const ONE_NUMBER: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdlib.h>

static __thread int for_handle;

long random(void) { return for_handle ? 4 : lrand48(); }

int qb_hdb_handle_create(void *db, int size, void *handle) {
    int (*create)(void *, int, void *) = dlsym(RTLD_NEXT, "qb_hdb_handle_create");
    for_handle = 1;
    int result = create(db, size, handle);
    for_handle = 0;
    return result;
}
"#;

/// Delays the creation of a handle after libqb has chosen its slot, and logs each creation that
/// overlaps another in the same table.
const SLOW_CREATION: &str = r#"
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static __thread int for_handle;
static void *_Atomic busy;

long random(void) {
    if (for_handle) usleep(30000);
    return lrand48();
}

int qb_hdb_handle_create(void *db, int size, void *handle) {
    int (*create)(void *, int, void *) = dlsym(RTLD_NEXT, "qb_hdb_handle_create");
    fputs(busy == db ? "handle: overlap\n" : "handle: alone\n", stderr);
    busy = db, for_handle = 1;
    int result = create(db, size, handle);
    busy = NULL, for_handle = 0;
    return result;
}
"#;

/// corosync draws cmap tracker handles from `random()`, which it seeds with the time at every
/// membership change. Two connections opened in the same second can therefore get the same handles.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_agent_handles_colliding_cmap_trackers() -> Result<()> {
    let lab = lab("trackers")?;
    let library = compile(ONE_NUMBER)?;
    for host in lab.hosts() {
        host.write_file(LIBRARY, &library, 0o644)?;
        host.sh(&format!("echo LD_PRELOAD={LIBRARY} >>/etc/default/corosync"))?;
    }
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(60))?;
    for host in lab.hosts() {
        host.sh(&format!("grep -q {LIBRARY} /proc/$(cat /run/corosync.pid)/maps"))?;
    }
    let made = changes(&lab)?.len();
    ensure!(made == 1, "three hosts needed {made} changes");
    Ok(())
}

/// Two threads that create handles at once can get the same slot. One cmap tracker is then lost, and
/// the agent never sees a new link.
#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_agent_creates_one_handle_at_a_time() -> Result<()> {
    let lab = lab("handles")?;
    let library = compile(SLOW_CREATION)?;
    for host in lab.hosts() {
        host.write_file(LIBRARY, &library, 0o644)?;
        host.sh(&format!(
            "cd /etc/systemd/system; mkdir -p pvecm-agent.service.d
             printf '[Service]\\nEnvironment=LD_PRELOAD={LIBRARY}\\n' >pvecm-agent.service.d/slow.conf
             systemctl daemon-reload; systemctl restart pvecm-agent"
        ))?;
    }
    apply_sample(&lab, "three-nodes.yaml")?;
    wait_ready(&lab, Duration::from_secs(90))?;
    for host in lab.hosts() {
        let journal = host.sh("journalctl -u pvecm-agent")?;
        ensure!(journal.contains("handle: alone"), "the library is not loaded on {}", host.name());
        ensure!(!journal.contains("handle: overlap"), "two threads overlapped on {}", host.name());
    }
    apply(&lab, &two_links())?;
    wait_ready(&lab, Duration::from_secs(60))?;
    Ok(())
}

/// Compiles a library to preload.
fn compile(source: &str) -> Result<Vec<u8>> {
    let dir = tempfile::tempdir()?;
    let made = dir.path().join("library");
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-xc", "-", "-o"]).arg(&made);
    command::run_with_input(&mut cc, source.as_bytes())?;
    Ok(fs::read(made)?)
}
