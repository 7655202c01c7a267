//! `copy enable` and `copy disable` without a server. They act for the whole cluster.

use std::io::ErrorKind;
use std::path::PathBuf;

use age::secrecy::ExposeSecret as _;
use age::x25519::Identity;
use anyhow::{Context as _, Result, ensure};
use pvecm_core::pve::outside_copy::sheet::{Sheet, key_name};
use pvecm_crds::outside_copy::OutsideCopy;
use pvecmctl::sheet_file;

use super::write::{self, Current};
use crate::host::outside_copy::record::{Record, Standing, storage_source};
use crate::host::outside_copy::settings::{Settings, store_settings};
use crate::ports::{DiskFile, Host};

const UNCHANGED: &str = "the settings are unchanged";

/// The arguments of `copy enable`.
#[derive(Debug, clap::Args)]
pub struct Enable {
    /// The ID of a storage that has a directory, such as an NFS share.
    pub(super) storage: String,
    /// Keep the last copy of this many days [default: 30].
    #[arg(long, value_name = "DAYS", value_parser = clap::value_parser!(i32).range(1..=3650))]
    pub(super) keep_daily: Option<i32>,
    /// Replace a sheet that was lost or has leaked. The earlier copies need the earlier sheet.
    #[arg(long)]
    pub(super) new_key: bool,
    /// Write a new sheet to this new file, or print it with `-` [default: ~/pvecm-sheet-KEY.txt].
    #[arg(long, value_name = "FILE")]
    pub(super) sheet: Option<PathBuf>,
}

/// The standing of a host whose settings a command may replace.
fn own_standing(host: &Host) -> Result<Standing> {
    ensure!(host.pmxcfs.writable(), "/etc/pve is not writable; run `pvecmctl doctor`");
    let standing = Standing::settle(host)?;
    ensure!(
        !matches!(standing, Standing::On(Settings { is_from_spec: true, .. }, _)),
        "the cluster's server manages the copy; see `pvecmctl copy enable --help`"
    );
    Ok(standing)
}

impl Enable {
    /// The settings are stored last, so that no copies are written for a key without a sheet.
    pub(super) fn run(&self, host: &Host) -> Result<()> {
        let earlier = self.earlier_record(host)?;
        let key = (self.new_key || earlier.is_none()).then(Identity::generate);
        if key.is_some() {
            sheet_file::check_new(self.sheet.as_deref()).context(UNCHANGED)?;
        }
        let copy = self.settings(earlier.as_ref(), key.as_ref());
        let Current { path, manifest, weakness, .. } =
            write::update(host, &copy, earlier.as_ref()).context(UNCHANGED)?;
        let about_sheet = match &key {
            None => sheet_file::keep(&copy.recipient),
            Some(key) => {
                let private_key = key.to_string();
                let sheet = Sheet {
                    cluster: &manifest.cluster,
                    recipient: &copy.recipient,
                    private_key: private_key.expose_secret(),
                    signer: &manifest.signer,
                    storage: &copy.storage,
                    source: &storage_source(host, &copy.storage)?.unwrap_or_default(),
                };
                sheet_file::write(&sheet, self.sheet.as_deref()).context(UNCHANGED)?
            }
        };
        Record::new(copy.clone(), true, Some(manifest.signer), earlier).store(host)?;
        store_settings(host, &Settings { copy, is_from_spec: false })?;
        eprintln!("The outside copy is enabled. The newest copy is {}.", path.display());
        if let Some(weakness) = weakness {
            eprintln!("Warning: it would be lost together with the cluster, because {weakness}.");
        }
        eprintln!("{about_sheet}");
        Ok(())
    }

    fn earlier_record(&self, host: &Host) -> Result<Option<Record>> {
        let is_damaged = Record::read(host).is_err_and(|it| it.kind() == ErrorKind::InvalidData);
        if is_damaged && self.new_key {
            return Ok(None);
        }
        Ok(own_standing(host)?.into_record())
    }

    fn settings(&self, earlier: Option<&Record>, key: Option<&Identity>) -> OutsideCopy {
        let mut copy = earlier.map(|record| record.copy.clone()).unwrap_or_default();
        copy.storage.clone_from(&self.storage);
        copy.keep_daily = self.keep_daily.or(copy.keep_daily);
        if let Some(key) = key {
            copy.recipient = key.to_public().to_string();
        }
        copy
    }
}

pub(super) fn disable(host: &Host) -> Result<()> {
    let result = match own_standing(host)? {
        Standing::Displaced(own, _) => {
            format!(
                "This host has forgotten its former copy with the key {}.",
                key_name(&own.recipient)
            )
        }
        Standing::On(_, Some(_)) => {
            Record::disable(host)?;
            "No further copy is written. `pvecmctl copy enable STORAGE` goes on with the same sheet."
                .to_owned()
        }
        Standing::On(_, None) | Standing::Off(_) | Standing::Left(_) => {
            "No copy is written.".to_owned()
        }
    };
    host.disk.remove(DiskFile::CopySettings)?;
    println!("{result} The existing copies stay.");
    Ok(())
}
