//! Picks the rare warnings out of a daemon's log.

use super::evidence::{LogLine, is_routine, quote};
use crate::situation::host_health::Warning;

/// The most warnings of one daemon in a report.
const MOST_WARNINGS: usize = 4;

/// The warnings in the order of their first lines, because later ones follow from earlier ones. Lines
/// that differ only in numbers count as one, and the last of them is quoted.
pub fn rare_warnings(daemon: &str, log: &[LogLine]) -> Vec<Warning> {
    let mut found: Vec<Warning> = Vec::new();
    for line in log.iter().filter(|line| !line.is_of_systemd() && !is_routine(&line.text)) {
        let text = quote(line.text.lines().next().unwrap_or_default());
        if let Some(known) = found.iter_mut().find(|known| known.is_like(&text)) {
            known.count += 1;
            known.text = text;
        } else if found.len() < MOST_WARNINGS && !text.is_empty() {
            found.push(Warning { daemon: daemon.to_owned(), text, count: 1 });
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn routine_lines_are_left_out_and_the_others_are_counted() {
        let log = [
            (7, "  [KNET  ] host: host: 2 has no active links"),
            (7, "  [MAIN  ] Corosync main process was not scheduled (@17) for 8012.5 ms."),
            (1, "corosync.service: Failed with result 'exit-code'."),
            (7, "[dcdb] crit: cpg_initialize failed: CS_ERR_LIBRARY"),
            (7, "  [MAIN  ] Corosync main process was not scheduled (@182) for 7999.25 ms."),
            (7, "login failed, password=hunter2"),
        ];
        let log = log.map(|(process, text)| LogLine { process, secs: 0, text: text.to_owned() });
        let found = rare_warnings("corosync", &log);
        let found: Vec<_> = found.iter().map(|it| (it.count, it.text.as_str())).collect();
        let stall = "[MAIN ] Corosync main process was not scheduled (@182) for 7999.25 ms";
        assert_eq!(found, [(2, stall), (1, "login failed, password= [hidden]")]);
    }
}
