//! Settings that make corosync react sooner during one stage. A later stage removes them.

use crate::conf::{
    Config, Document, EditError, LinkOptions, QUICK_MILLIS, SectionPath, UnsetKey, edit,
};
use crate::ids::LinkNumber;
use crate::situation::desired::DesiredCluster;

const MISS_COUNT: &str = "miss_count_const";

/// Whether a link has the short ping interval of a stage, which the spec does not ask for. Left in the
/// file, that interval would no longer follow the token timeout.
pub(crate) fn has_fast_pings(desired: &DesiredCluster, config: &Config, link: LinkNumber) -> bool {
    config.link_options(link).ping_interval_millis == Some(QUICK_MILLIS)
        && desired.link_options(link).ping_interval_millis.is_none()
}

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
    let mut edited = edit::set(document, &SectionPath::top("totem"), MISS_COUNT, "1")?;
    for link in config.links() {
        edited = with_fast_pings(edited, &config, link)?;
    }
    Ok(edited)
}

/// Returns the ping intervals that an interrupted [`for_key_switch`] has left in the file. Its miss
/// count stays, because the file no longer shows the value from before.
pub(crate) fn left_by_key_switch(
    desired: &DesiredCluster,
    document: &Document,
    config: &Config,
) -> Vec<UnsetKey> {
    let miss_count = document.value(&SectionPath::top("totem"), MISS_COUNT);
    if miss_count.is_none_or(|value| value.bytes != b"1") {
        return Vec::new();
    }
    let links = config.links().into_iter().filter(|link| has_fast_pings(desired, config, *link));
    links.map(|link| UnsetKey::Link(link, "knet_ping_interval")).collect()
}
