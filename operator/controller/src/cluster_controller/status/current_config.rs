//! Finds the corosync.conf that the status describes.

use pvecm_core::conf::{Config, with_braces_restored};
use pvecm_core::ids::Digest;
use pvecm_core::situation::observed::HostView;

use crate::cluster_controller::read::Observation;

/// The active corosync.conf, if a host reports it and it can be parsed.
#[derive(Debug)]
pub struct CurrentConfig<'a> {
    pub digest: Digest,
    pub text: &'a str,
    pub config: Config,
}

impl<'a> CurrentConfig<'a> {
    pub fn of(seen: &'a Observation) -> Option<Self> {
        let views = || seen.state.observed.current().map(|(_, view)| view);
        let ranked = views().filter(|view| view.quorate).chain(views());
        Self::first(ranked, false)
    }

    /// The file of any report, however old, and even with a missing brace. It only says which nodes are missing.
    pub fn last_known(seen: &'a Observation) -> Option<Self> {
        let hosts = seen.state.observed.hosts.iter();
        Self::first(
            hosts.filter(|(name, _)| !seen.is_former_member(name)).map(|(_, view)| view),
            true,
        )
    }

    fn first(views: impl Iterator<Item = &'a HostView>, may_restore: bool) -> Option<Self> {
        let texts = views.filter_map(|view| {
            let mut files = view.pmxcfs_file.iter().chain(&view.disk_file);
            files.find_map(|file| Some((file.digest, file.text.as_deref()?)))
        });
        let mut read = texts.map(|(digest, text)| {
            let restored = || Config::parse(&with_braces_restored(text)?).ok();
            let config = Config::parse(text).ok().or_else(|| restored().filter(|_| may_restore))?;
            Some(Self { digest, text, config })
        });
        read.find_map(|read| read)
    }
}
