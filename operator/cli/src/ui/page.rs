//! The addresses of the pages. All are in one directory, so every link is relative.

use std::fmt;
use std::str::FromStr;

use kube::ResourceExt as _;
use pvecm_core::whatif::Asked;
use pvecm_crds::{PveChange, PveCluster};

use super::action::Action;

/// An address names no page.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum BadAddress {
    #[error("There is no such page.")]
    NoPage,
    #[error("The parameter `{0}` of this address is missing or invalid.")]
    Parameter(&'static str),
}

/// The namespace and the name of a PveCluster, written as `namespace/name`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ClusterId {
    pub namespace: String,
    pub name: String,
}

impl ClusterId {
    /// The ID of this object.
    pub fn of(cluster: &PveCluster) -> Self {
        Self { namespace: cluster.namespace().unwrap_or_default(), name: cluster.name_any() }
    }

    pub fn page(&self, view: View) -> Page {
        Page { cluster: Some(self.clone()), view }
    }

    /// The page of one of this cluster's changes.
    pub fn change_page(&self, change: &PveChange) -> Page {
        self.page(View::Change { uid: change.uid().unwrap_or_default() })
    }
}

impl FromStr for ClusterId {
    type Err = BadAddress;

    /// Accepts only object names, because both parts end up in the path of an API request.
    fn from_str(text: &str) -> Result<Self, BadAddress> {
        let is_name = |name: &str| {
            name.starts_with(|first: char| first.is_ascii_alphanumeric())
                && name.chars().all(|one| one.is_ascii_alphanumeric() || matches!(one, '-' | '.'))
        };
        let parts = text.split_once('/').filter(|(first, last)| is_name(first) && is_name(last));
        let (namespace, name) = parts.ok_or(BadAddress::Parameter("cluster"))?;
        Ok(Self { namespace: namespace.to_owned(), name: name.to_owned() })
    }
}

impl fmt::Display for ClusterId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.namespace, self.name)
    }
}

/// One page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Page {
    /// `None` stands for all clusters, or for the file of `--conf`.
    pub cluster: Option<ClusterId>,
    pub view: View,
}

/// The kinds of page.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum View {
    /// The current state. A large cluster shows the matrix of one link at a time.
    Status { link: Option<i32> },
    /// The list of changes.
    Changes,
    /// One change. It is addressed by UID, so that a live update can never put another change
    /// under the Approve button.
    Change { uid: String },
    /// The prediction for these failures.
    WhatIf(Asked),
    /// The last changes of the guests whose name or ID has this text.
    Guests { search: String },
    /// The form of one action.
    Action(Action),
    /// The command that an action has started.
    Run { id: u64 },
}

impl View {
    /// The current state, without a chosen link.
    pub const STATUS: Self = Self::Status { link: None };
    /// The last changes of all guests.
    pub const GUESTS: Self = Self::Guests { search: String::new() };

    /// The last segment of the path.
    pub const fn name(&self) -> &'static str {
        match self {
            Self::Status { .. } => "status",
            Self::Changes => "changes",
            Self::Change { .. } => "change",
            Self::WhatIf(_) => "whatif",
            Self::Guests { .. } => "guests",
            Self::Action(_) => "action",
            Self::Run { .. } => "run",
        }
    }
}

impl Page {
    /// The overview of all clusters, or the file of `--conf`.
    pub const HOME: Self = Self { cluster: None, view: View::STATUS };

    /// Parses the last segment of the path, and the query.
    pub fn parse(name: &str, query: &str) -> Result<Self, BadAddress> {
        let all = |key: &str| -> Vec<String> {
            let pairs = form_urlencoded::parse(query.as_bytes());
            pairs.filter(|(name, _)| name == key).map(|(_, value)| value.into_owned()).collect()
        };
        let view = match name {
            "status" => {
                let link = parameter(query, "link").map(|link| link.parse()).transpose();
                View::Status { link: link.map_err(|_| BadAddress::Parameter("link"))? }
            }
            "changes" => View::Changes,
            "change" => {
                View::Change { uid: parameter(query, "uid").ok_or(BadAddress::Parameter("uid"))? }
            }
            "whatif" => View::WhatIf(Asked { lose: all("lose"), cut: all("cut"), partition: None }),
            "guests" => View::Guests { search: parameter(query, "search").unwrap_or_default() },
            "action" => View::Action(
                Action::parse(|key| parameter(query, key)).ok_or(BadAddress::Parameter("do"))?,
            ),
            "run" => {
                let id = parameter(query, "id").and_then(|id| id.parse().ok());
                View::Run { id: id.ok_or(BadAddress::Parameter("id"))? }
            }
            _ => return Err(BadAddress::NoPage),
        };
        Ok(Self { cluster: parameter(query, "cluster").map(|id| id.parse()).transpose()?, view })
    }

    /// The relative address.
    pub fn href(&self) -> String {
        let mut query = form_urlencoded::Serializer::new(String::new());
        query.extend_pairs(self.cluster.iter().map(|id| ("cluster", id.to_string())));
        match &self.view {
            View::Status { link } => {
                query.extend_pairs(link.map(|link| ("link", link.to_string())))
            }
            View::Changes => &mut query,
            View::Guests { search } => {
                query.extend_pairs((!search.is_empty()).then_some(("search", search)))
            }
            View::Action(action) => query.extend_pairs(action.parameters()),
            View::Run { id } => query.append_pair("id", &id.to_string()),
            View::Change { uid } => query.append_pair("uid", uid),
            View::WhatIf(Asked { lose, cut, .. }) => query
                .extend_pairs(lose.iter().map(|node| ("lose", node)))
                .extend_pairs(cut.iter().map(|link| ("cut", link))),
        };
        let name = self.view.name();
        let query = query.finish();
        if query.is_empty() { name.to_owned() } else { format!("{name}?{query}") }
    }

    /// Another view of the same cluster or file.
    pub fn with(&self, view: View) -> Self {
        Self { cluster: self.cluster.clone(), view }
    }
}

/// The last value of a key in a query or a form.
pub fn parameter(query: &str, key: &str) -> Option<String> {
    let (_, value) =
        form_urlencoded::parse(query.as_bytes()).filter(|(name, _)| name == key).last()?;
    Some(value.into_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_address_leads_back_to_its_page() {
        let id: ClusterId = "pve/prod".parse().unwrap();
        let lose = vec!["a&b=c".to_owned(), "witness".to_owned()];
        let asked = Asked { lose, cut: vec!["link:0".to_owned()], partition: None };
        let change = View::Change { uid: "c-7".to_owned() };
        let views = [View::Status { link: Some(1) }, View::Changes, change, View::WhatIf(asked)];
        for page in views.map(|view| id.page(view)).into_iter().chain([Page::HOME]) {
            let href = page.href();
            let (name, query) = href.split_once('?').unwrap_or((&href, ""));
            assert_eq!(Page::parse(name, query), Ok(page));
        }
    }

    #[test]
    fn a_cluster_name_cannot_select_another_api_path() {
        for id in ["pve", "pve/", "../prod", "pve/../secrets", "pve/prod?watch=1", "pve/a%2Fb"] {
            assert_eq!(id.parse::<ClusterId>(), Err(BadAddress::Parameter("cluster")), "{id}");
        }
    }
}
