//! The address that the agent names in place of a link's address that is gone.

use pvecm_core::health::Code;

use super::*;

const LISTED: &str = "10.0.0.1/24";
const STORAGE: &str = "10.9.0.1/24";

/// The end of the headline after n1 has had these sets of addresses, besides that of link 1. The
/// agent starts again for each, as after a boot.
fn finding_after(boots: &[&[&str]]) -> String {
    let (fake, mut agent) = member(TEXT);
    for addresses in boots {
        let address =
            |cidr: &&str| InterfaceAddress { interface: "net0".into(), cidr: (*cidr).into() };
        fake.world().nics = addresses.iter().chain(&["10.1.0.1/24"]).map(address).collect();
        agent = agent_on(&fake, "n1", agent.ledger_file);
        agent.observe().unwrap();
        agent.step().unwrap();
    }
    let found = agent.monitors.findings(&agent.env, agent.ledger_file.ledger());
    let missing = found.iter().find(|problem| problem.code == Code::AddressMissing).unwrap();
    missing.headline.replace("n1 is listed as 10.0.0.1 on link 0, but ", "")
}

#[tokio::test]
async fn an_address_that_the_node_had_before_is_no_successor() {
    for other in [STORAGE, "10.0.0.200/24"] {
        assert_eq!(finding_after(&[&[LISTED, other], &[other]]), "lacks that address");
    }
}

#[tokio::test]
async fn the_only_new_address_is_the_successor() {
    let renumbered = ["10.60.0.1/24", STORAGE];
    assert_eq!(finding_after(&[&[LISTED, STORAGE], &renumbered, &renumbered]), "has 10.60.0.1");
}

#[tokio::test]
async fn a_new_agent_finds_a_successor_only_in_the_same_subnet() {
    assert_eq!(finding_after(&[&[STORAGE]]), "lacks that address");
    assert_eq!(finding_after(&[&["10.0.0.33/24", STORAGE]]), "has 10.0.0.33");
}
