//! Times an outside copy of many guests, beside `tar` on the same files. The storage is a tmpfs.

use std::time::Instant;

use anyhow::Result;
use pvecm_e2e::{Lab, Level, Options, agents, binaries};

use crate::history::{Args, bash};
use crate::row;

const ROUNDS: usize = 5;

pub fn measure(args: &Args) -> Result<()> {
    let options = Options { hosts: 1, level: Level::Hosts, ..Options::scenario("bench-copy") };
    let lab = Lab::up(options, &mut |_| ())?;
    let guests = args.guests;
    let host = lab.host("n1")?;
    agents::put(&host, &binaries::package()?)?;
    let set_up = format!(
        "systemctl stop pvecm-agent; for ((id = 100; id < 100 + {guests}; id++)); do write $id; done
         mount -t tmpfs nas /mnt; printf 'nfs: nas\\n\\tpath /mnt\\n\\tserver 192.0.2.9\\n' > /etc/pve/storage.cfg
         pvecmctl copy enable nas"
    );
    bash(&host, &set_up)?;
    let build = if args.debug { "debug" } else { "release" };
    row(&format!("{guests} guests, {build} agent, median of {ROUNDS}"), "target", "measured");
    for (name, target, script) in [
        ("a copy after an edit", "5 s", "write 100; pvecmctl copy write | grep ^Wrote"),
        ("the check of a current copy", "", "pvecmctl copy write | grep ^Nothing"),
        ("tar -cz of the guests' files", "", "tar -czf /mnt/peer.tgz /etc/pve/local/qemu-server"),
    ] {
        let mut times = Vec::new();
        for _ in 0..ROUNDS {
            let began = Instant::now();
            bash(&host, script)?;
            times.push(began.elapsed());
        }
        times.sort_unstable();
        row(name, target, &format!("{:.2} s", times[ROUNDS / 2].as_secs_f64()));
    }
    Ok(())
}
