//! The read-only layers below a host's disk. Nodes and witnesses have different ones.

use std::path::PathBuf;

use anyhow::Result;
use pvecm_lab_tools::debian::{self, Release, Roots};

use super::Host;
use super::overlay::Overlay;
use super::root::{self, Programs};
use crate::state::StateDir;

/// What a lab's hosts are installed from.
#[derive(Clone, Debug)]
pub struct Layers {
    roots: Roots,
    node: PathBuf,
    witness: PathBuf,
}

impl Layers {
    /// Names the layers of a lab on top of these roots.
    pub fn of(lab: &StateDir, roots: Roots) -> Self {
        Self { roots, node: lab.join("layers/node"), witness: lab.join("layers/witness") }
    }

    /// Writes the lab's own layers. A witness gets nothing of Proxmox VE or corosync.
    pub fn write(
        &self,
        hosts_file: &str,
        programs: Option<&Programs>,
        overlay: Option<&Overlay>,
    ) -> Result<()> {
        root::write_corosync_drop_in(&self.node)?;
        if let Some(programs) = programs {
            programs.write(&self.node)?;
        }
        for layer in [&self.node, &self.witness] {
            root::write_layer(layer, hosts_file)?;
            if self.roots.release == Release::Debian12 {
                root::write_boot_id_drop_in(layer)?;
            }
            if let Some(overlay) = overlay {
                overlay.write(layer)?;
            }
        }
        Ok(())
    }

    /// The layers of a host, the top one first.
    pub(super) fn below(&self, host: &Host<'_>) -> Result<[PathBuf; 2]> {
        if host.is_witness() {
            return Ok([self.witness.clone(), self.roots.debian.clone()]);
        }
        let mut root = self.roots.node.clone();
        if host.has_own_kernel() {
            root = debian::root_with_kernel(&self.roots)?;
        }
        if !host.machine.packages.is_empty() {
            root = debian::root_with_packages(self.roots.release, &root, &host.machine.packages)?;
        }
        Ok([self.node.clone(), root])
    }
}
