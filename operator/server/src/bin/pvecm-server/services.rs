//! The server's systemd units, and the processes that they run.

use std::convert::Infallible;
use std::env;
use std::os::unix::process::CommandExt as _;
use std::path::Path;
use std::process::Command;

use anyhow::{Context as _, Result, bail};
use pvecm_server::{Component, Pki};

use crate::installation::{self, BINARIES, ETCD_DATA, output};
use crate::{database, key_change, tuning};

/// Starts, stops and restarts all other units.
pub const SERVER: &str = "pvecm-server.service";

pub const fn unit(component: Component) -> &'static str {
    match component {
        Component::Etcd => "pvecm-server-etcd.service",
        Component::ApiServer => "pvecm-server-apiserver.service",
        Component::ControllerManager => "pvecm-server-controller-manager.service",
        Component::Operator => "pvecm-server-operator.service",
    }
}

pub fn systemctl(verb: &str, units: &[&str]) -> Result<()> {
    output(Command::new("systemctl").arg(verb).args(units), "")
        .map(drop)
        .with_context(|| format!("cannot {verb} {}", units.join(" ")))
}

/// Returns a unit's state, such as `active` or `failed`.
pub fn state(unit: &str) -> Result<String> {
    property(unit, "ActiveState")
}

/// Whether a service is down, and systemd has already restarted it.
pub fn keeps_failing(unit: &str) -> Result<bool> {
    Ok(state(unit)? == "activating" && property(unit, "NRestarts")? != "0")
}

fn property(unit: &str, name: &str) -> Result<String> {
    let value = output(Command::new("systemctl").args(["show", "--value", "-p", name, unit]), "");
    Ok(value.with_context(|| format!("cannot read the state of {unit}"))?.trim().to_owned())
}

/// Replaces this process with a component. Its unit provides only the keys that it needs.
pub fn exec(component: Component) -> Result<Infallible> {
    let credentials = env::var_os("CREDENTIALS_DIRECTORY")
        .with_context(|| format!("only {} can run this command", unit(component)))?;
    let config = installation::config()?;
    // An empty database would look like a server that manages no cluster.
    if component == Component::Etcd
        && let Some(loss) = database::loss()
    {
        bail!("{loss}; `pvecmctl server status` names the next step");
    }
    if component == Component::ApiServer {
        key_change::delete_outdated_objects(&Pki::at(&credentials))?;
    }
    let arguments =
        pvecm_server::arguments(component, &config, Path::new(&credentials), Path::new(ETCD_DATA));
    let binary = Path::new(BINARIES).join(component.binary());
    let mut command = Command::new(&binary);
    for (name, default) in tuning::environment(&config) {
        command.env(name, env::var_os(name).unwrap_or_else(|| default.into()));
    }
    let error = command.args(tuning::arguments(component, &config)).args(arguments).exec();
    Err(error).with_context(|| format!("cannot start {}", binary.display()))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;
    use std::fs;

    use pvecm_server::Config;

    use super::*;

    #[test]
    fn each_unit_loads_exactly_the_keys_that_its_flags_name() {
        let config = Config::parse("address: a").unwrap();
        let debian = Path::new(env!("CARGO_MANIFEST_DIR")).join("debian/units");
        let prefix = format!("{}/", installation::PKI);
        let files = |text: &str| -> BTreeSet<String> {
            text.lines().filter_map(|line| Some(line.split_once(&prefix)?.1.to_owned())).collect()
        };
        for component in Component::ALL {
            let flags = pvecm_server::arguments(
                component,
                &config,
                Path::new(&prefix),
                Path::new(ETCD_DATA),
            );
            let loaded = files(&fs::read_to_string(debian.join(unit(component))).unwrap());
            assert_eq!(loaded, files(&flags.join("\n")), "{component:?}");
            assert_eq!(loaded.is_empty(), component == Component::Operator);
            assert!(!loaded.iter().any(|file| file.ends_with("ca.key")), "{component:?}");
        }
    }
}
