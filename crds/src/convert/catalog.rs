//! Converts a host's catalog.

use std::collections::{BTreeMap, BTreeSet};

use pvecm_core::situation::catalog::{self as core, Catalog, CatalogReport, Settings};

use crate::host::{CatalogDefinition, CatalogGuests, HostCatalog, PveHost};

/// The limits of the schema. A shortened list would hide conflicts.
const MOST_ENTRIES: usize = 2048;
const MOST_SETTINGS: usize = 128;
const MOST_GUESTS: usize = 4096;

/// The catalog that a host reports, and the losses that its spec accepts.
pub fn host_catalog(host: &PveHost) -> core::HostCatalog {
    let report = match host.status.as_ref().and_then(|status| status.catalog.as_ref()) {
        Some(HostCatalog { error: Some(error), .. }) => CatalogReport::Unreadable(error.clone()),
        None | Some(HostCatalog { complete: false, .. }) => CatalogReport::Pending,
        Some(reported) => CatalogReport::Read(catalog_to_core(reported)),
    };
    core::HostCatalog::new(report, host.spec.accepted_losses.iter().cloned().collect())
}

fn catalog_to_core(reported: &HostCatalog) -> Catalog {
    let definition = |CatalogDefinition { name, settings }: &CatalogDefinition| {
        let pairs = settings.iter().filter_map(|setting| setting.split_once('='));
        (name.clone(), pairs.map(|(key, value)| (key.to_owned(), value.to_owned())).collect())
    };
    let entry = |CatalogGuests { name, guests }: &CatalogGuests| {
        (name.clone(), guests.iter().filter_map(|id| u32::try_from(*id).ok()).collect())
    };
    Catalog {
        definitions: reported.definitions.iter().map(definition).collect(),
        uses: reported.uses.iter().map(entry).collect(),
        stale: reported.stale.iter().map(entry).collect(),
        unimported: reported.unimported.clone(),
    }
}

impl HostCatalog {
    /// The report of an agent that could not read the files.
    pub fn failed(error: &str) -> Self {
        Self { error: Some(crate::limited(error)), ..Self::default() }
    }
}

impl From<&Catalog> for HostCatalog {
    fn from(catalog: &Catalog) -> Self {
        let Catalog { definitions, uses, stale, unimported, .. } = catalog;
        if definitions.len().max(uses.len()).max(stale.len()) > MOST_ENTRIES
            || definitions.values().any(|settings| settings.len() > MOST_SETTINGS)
            || uses.values().chain(stale.values()).any(|guests| guests.len() > MOST_GUESTS)
        {
            return Self::failed(&format!(
                "it has more than {MOST_ENTRIES} definitions or references, or one of them is too \
                 large to report"
            ));
        }
        let definition = |(name, settings): (&String, &Settings)| CatalogDefinition {
            name: name.clone(),
            settings: settings.iter().map(|(key, value)| format!("{key}={value}")).collect(),
        };
        Self {
            complete: true,
            error: None,
            definitions: definitions.iter().map(definition).collect(),
            uses: entries(uses),
            stale: entries(stale),
            unimported: unimported.clone(),
        }
    }
}

fn entries(all: &BTreeMap<String, BTreeSet<u32>>) -> Vec<CatalogGuests> {
    let entry = |(name, ids): (&String, &BTreeSet<u32>)| CatalogGuests {
        name: name.clone(),
        guests: ids.iter().filter_map(|id| i32::try_from(*id).ok()).filter(|id| *id > 0).collect(),
    };
    all.iter().map(entry).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::bounds::host_status;
    use crate::host::{PveHostSpec, PveHostStatus};

    /// The report that the operator gets through the API server.
    fn reported(catalog: Option<HostCatalog>) -> CatalogReport {
        let mut host = PveHost::new("n3", PveHostSpec::default());
        let fitted = host_status(&PveHostStatus { catalog, ..PveHostStatus::default() });
        assert_eq!(fitted.adjusted, BTreeSet::new());
        host.status = Some(serde_json::from_value(fitted.json).unwrap());
        host_catalog(&host).report
    }

    #[test]
    fn a_catalog_arrives_whole_or_as_unknown() {
        let mut catalog = Catalog::default();
        let settings = [("prune-backups", "keep-last=1"), ("nodes", "")];
        let settings = settings.map(|(key, value)| (key.to_owned(), value.to_owned()));
        catalog.definitions.insert("retention/local".to_owned(), settings.into());
        catalog.stale.insert("pool/web".to_owned(), [7].into());
        catalog.uses.extend((0..MOST_ENTRIES).map(|at| (format!("alias/a{at}"), [100].into())));
        assert_eq!(reported(Some((&catalog).into())), CatalogReport::Read(catalog.clone()));
        catalog.uses.insert("alias/more".to_owned(), BTreeSet::new());
        assert!(matches!(reported(Some((&catalog).into())), CatalogReport::Unreadable(_)));
        assert_eq!(reported(Some(HostCatalog::default())), CatalogReport::Pending);
        assert_eq!(reported(None), CatalogReport::Pending);
    }
}
