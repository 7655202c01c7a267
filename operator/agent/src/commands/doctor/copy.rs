//! The line of `doctor` about the outside copy. Its failures are among the problems.

use jiff::Timestamp;
use pvecm_core::pve::outside_copy::sheet::key_name;

use super::line::Line;
use crate::history::local_time;
use crate::host::outside_copy::record::Standing;
use crate::host::outside_copy::settings::last_attempt;
use crate::ports::{Host, Source};

pub(super) const WHAT: &str = "copy";
const ENABLE: &str = "`pvecmctl copy enable STORAGE`";

/// `None` without /etc/pve.
pub(super) fn line(host: &Host) -> Option<Line> {
    Some(match host.ask(Source::Pmxcfs, Standing::read).ok()?.ok()? {
        Standing::On(settings, _) => {
            let copy = settings.copy;
            let status = last_attempt(host, &copy).unwrap_or_default().status;
            let passed = status.rehearsed_at.filter(|_| status.rehearsal_failure.is_none());
            let rehearsed = passed.map_or(String::new(), |time| {
                format!("; restored in a rehearsal at {}", local_time(time.0.as_second()))
            });
            let written = status.written_at;
            let newest =
                written.map_or("this node has written none since its start".to_owned(), |time| {
                    let minutes = Timestamp::now().duration_since(time.0).as_mins();
                    format!(
                        "the newest is from {}, {minutes} min ago",
                        local_time(time.0.as_second())
                    )
                });
            Line::fine(
                WHAT,
                format!(
                    "on {} with the key {}; {newest}{rehearsed}",
                    copy.storage,
                    key_name(&copy.recipient)
                ),
            )
        }
        Standing::Left(cluster) => Line::note(
            WHAT,
            format!("none, because it has stayed with the cluster {cluster}; run {ENABLE}"),
        ),
        Standing::Off(_) => {
            Line::note(WHAT, format!("none outside the system disks; run {ENABLE}"))
        }
        Standing::Displaced(..) => return None,
    })
}
