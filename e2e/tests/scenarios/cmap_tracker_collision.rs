//! corosync draws cmap tracker handles from `random()`, which it seeds with the time at every
//! membership change. Two connections opened in the same second can therefore get the same handles.
//! That is rare, so this test makes `random()` return a constant for handles.

use std::fs;
use std::process::Command;
use std::time::Duration;

use anyhow::{Result, ensure};
use pvecm_e2e::command;

use crate::support::{apply_sample, changes, lab, wait_ready};

const LIBRARY: &str = "/usr/lib/one-number.so";
/// Only handles get the constant, because libqb's timers and lists need distinct numbers.
const SOURCE: &str = r#"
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

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn the_agent_handles_colliding_cmap_trackers() -> Result<()> {
    let (lab, library) = (lab("trackers")?, one_number()?);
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

/// Compiles the preload library.
fn one_number() -> Result<Vec<u8>> {
    let dir = tempfile::tempdir()?;
    let made = dir.path().join("library");
    let mut cc = Command::new("cc");
    cc.args(["-shared", "-fPIC", "-xc", "-", "-o"]).arg(&made);
    command::run_with_input(&mut cc, SOURCE.as_bytes())?;
    Ok(fs::read(made)?)
}
