//! Parses each reported corosync.conf once, picks the reference for the members, and detects files
//! that do not belong to this cluster.

use std::collections::BTreeMap;

use super::member::Member;
use crate::change::ConfText;
use crate::conf::{ConfError, Config, Document};
use crate::ids::{ClusterName, Digest, HostName};
use crate::reason::Cause;
use crate::reason::Obstacle;
use crate::situation::freshness::Freshness;
use crate::situation::observed::{FileView, HostView};

/// All reported configurations by digest. Some hosts publish only the digest of a file whose
/// content another host reports.
#[derive(Debug)]
pub struct KnownConfigs<'a>(BTreeMap<Digest, Known<'a>>);

#[derive(Debug)]
struct Known<'a> {
    text: &'a str,
    document: Document,
    config: Result<Config, ConfError>,
}

/// The current configuration in its parsed and raw forms.
pub type Reference = (Document, Config, ConfText);

impl<'a> KnownConfigs<'a> {
    pub fn read(known: &[Member<'a>]) -> Self {
        let mut configs = BTreeMap::new();
        for file in known.iter().flat_map(|member| files(member.view)) {
            let Some(text) = file.text.as_deref() else { continue };
            configs.entry(file.digest).or_insert_with(|| {
                let document = Document::parse(text.as_bytes());
                let config = Config::read(&document);
                Known { text, document, config }
            });
        }
        Self(configs)
    }

    /// Removes and returns the reference configuration, preferably that of a quorate host.
    pub fn reference(
        &mut self,
        name: &ClusterName,
        known: &[Member<'_>],
    ) -> Result<Reference, Obstacle> {
        // A host that lost power while quorate keeps that status, so check that its report is
        // current.
        let is_quorate = |member: &&Member<'_>| {
            let freshness = member.view.freshness(known.iter().map(|other| other.view));
            member.view.quorate && freshness == Freshness::Current
        };
        let quorate = known.iter().filter(is_quorate);
        let rest = known.iter().filter(|member| !is_quorate(member));
        let all = quorate.chain(rest).flat_map(|m| files(m.view).map(|file| (&m.node.host, file)));
        let mut own = None;
        let mut fault = None;
        for (host, FileView { digest, .. }) in all {
            let Some(text) = self.0.get(digest) else { continue };
            match check_config(name, host, &text.config) {
                Ok(()) => {
                    own = Some(*digest);
                    break;
                }
                Err(why) => fault = fault.or(Some(why)),
            }
        }
        match own.and_then(|digest| self.0.remove(&digest)) {
            Some(Known { text, document, config: Ok(config) }) => {
                let conf = ConfText::new(config.version, text.to_owned());
                Ok((document, config, conf))
            }
            Some(_) | None => Err(fault.unwrap_or_else(|| unknown(known))),
        }
    }

    /// Returns an obstacle if a host has a file that is invalid or belongs to another cluster. The
    /// operator must not touch such a host.
    pub fn foreign_or_invalid(&self, name: &ClusterName, member: &Member<'_>) -> Option<Obstacle> {
        let own = files(member.view).filter_map(|file| self.0.get(&file.digest));
        own.map(|text| check_config(name, &member.node.host, &text.config)).find_map(Result::err)
    }
}

fn files(view: &HostView) -> impl Iterator<Item = &FileView> {
    view.pmxcfs_file.iter().chain(&view.disk_file)
}

fn check_config(
    name: &ClusterName,
    host: &HostName,
    config: &Result<Config, ConfError>,
) -> Result<(), Obstacle> {
    match config {
        Ok(config) if config.cluster_name == *name => Ok(()),
        Ok(Config { cluster_name: other, .. }) => {
            let message = format!("{host} belongs to the cluster `{other}`, not to `{name}`");
            Obstacle::stop(Cause::ForeignCluster, message)
        }
        Err(error) => {
            let message = format!("the corosync.conf of {host} is invalid: {error}");
            Obstacle::stop(Cause::ConfigNotUnderstood, message)
        }
    }
}

fn unknown(known: &[Member<'_>]) -> Obstacle {
    let named = known.iter().filter(|member| !member.view.is_empty());
    let hosts: Vec<_> = named.map(|member| member.node.host.to_string()).collect();
    let message = format!("{} have not reported their corosync.conf yet", hosts.join(", "));
    Obstacle::new(Cause::ConfigUnknown, message)
}
