//! Scenarios that end healthy run on one cluster in CI, which saves a lab for each. With `--all`,
//! each also runs in a lab of its own.

use anyhow::{Context as _, Result};
use pvecm_e2e::Lab;

use crate::support::{HOSTS, judge, lab};
use crate::{formation, idle_writes, links, migration_network, refusals, totem};

type Scenario = fn(&Lab) -> Result<()>;

/// The first four require that no problem has ever been listed.
const IN_ORDER: [(&str, Scenario); 6] = [
    ("formation", formation::form_with_one_apply),
    ("idle_writes", idle_writes::stay_idle),
    ("links", links::add_prefer_and_remove),
    ("migration_network", migration_network::set_change_and_remove),
    ("refusals", refusals::refuse_what_is_missing),
    ("totem", totem::change_token_and_cipher),
];

#[test]
fn one_cluster_forms_idles_and_takes_live_changes() -> Result<()> {
    let lab = lab("shared")?;
    for (name, scenario) in IN_ORDER {
        scenario(&lab).with_context(|| format!("in {name}"))?;
        judge(&lab, &HOSTS).with_context(|| format!("after {name}"))?;
    }
    Ok(())
}
