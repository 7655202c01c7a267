//! Settings that make corosync react sooner during one stage. A later stage removes them.

use crate::conf::{Config, Document, EditError, LinkOptions, SectionPath, edit};
use crate::ids::LinkNumber;

/// The shortest useful ping interval, because knet checks its links every 200 ms. The value is not
/// 200, so that a later plan can tell a leftover from an administrator's setting.
pub(crate) const QUICK_MILLIS: u32 = 199;

/// Shortens a link's ping interval. An explicit interval is kept, because an interrupted change
/// would lose it.
pub(crate) fn with_fast_pings(
    document: Document,
    config: &Config,
    link: LinkNumber,
) -> Result<Document, EditError> {
    let is_stated = config.link_options(link).ping_interval_millis.is_some();
    if is_stated || config.pings_millis(link).0 <= QUICK_MILLIS {
        return Ok(document);
    }
    let quick = LinkOptions { ping_interval_millis: Some(QUICK_MILLIS), ..LinkOptions::default() };
    edit::set_link_options(&document, link, &quick)
}

/// Keeps a node that reloads late in the membership while the authkey or the cipher changes. Until
/// it has reloaded, such a node rejects all packets under the new key (corosync.md 5.5).
///
/// By default it asks for the lost messages after five rounds of the token, but the others discard
/// the old key after two. And one lost ping takes a link down, because the next one comes only at
/// the ping timeout. That timeout stays as it is, because it bounds a failover.
pub(crate) fn for_key_switch(document: &Document) -> Result<Document, EditError> {
    let config = Config::read(document)?;
    if config.nodes.len() == 1 {
        return Ok(document.clone());
    }
    let mut edited = edit::set(document, &SectionPath::top("totem"), "miss_count_const", "1")?;
    for link in config.links() {
        edited = with_fast_pings(edited, &config, link)?;
    }
    Ok(edited)
}
