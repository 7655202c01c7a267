//! Tests of datacenter.cfg. Comments beside the cases quote Proxmox VE's own messages.

mod edits;
mod lines;
mod linting;
mod reading;

use super::Document;

pub(super) fn document(text: &str) -> Document {
    Document::parse(text.as_bytes())
}

/// A manually edited file.
pub(super) const BY_HAND: &str = "\
# our datacenter\n#\nkeyboard: de\r\nmigration: secure,network=10.1.2.0/24\r\n# the fast \
                                  one\n\nfuture-key:  kept \nnot a line\nmac_prefix:BC:24:11";
