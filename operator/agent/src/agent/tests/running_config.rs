//! The agent reports the running corosync.conf when /etc/pve has a file that is not loaded.

use pvecm_core::conf::running_values;
use pvecm_core::node::conf_file::ConfFile;

use super::*;

async fn reported_after(agent: &mut Agent, seconds: u64) -> Option<String> {
    agent.observe().unwrap();
    tokio::time::advance(Duration::from_secs(seconds)).await;
    agent.observe().unwrap();
    published(agent).files?.running?.text
}

#[tokio::test(start_paused = true)]
async fn reports_the_running_file_even_after_a_restart_of_the_agent() {
    let fake = FakeHost::member(TEXT);
    let store = Arc::new(MemoryStore::default());
    let file = ConfFile::from(TEXT.as_bytes().to_vec());
    fake.world().cmap.extend(running_values(file.config().unwrap()));
    fake.world().cmap.insert("quorum.provider".to_owned(), "corosync_votequorum".to_owned());
    let started = || {
        let mut agent = agent_on(&fake, "n1", LedgerFile::open(store.clone()).unwrap());
        published_before(&mut agent, Vec::new());
        agent
    };
    let mut agent = started();
    assert_eq!(reported_after(&mut agent, 9).await, None);
    assert_eq!(agent.ledger_file.ledger().running_config, None, "the disk has it");

    let broken = TEXT.replacen("}\n", "", 1).into_bytes();
    fake.world().disk.insert(DiskFile::Conf, broken.clone());
    fake.world().pmxcfs_conf = Some(broken);
    agent.observe().unwrap();
    let mut agent = started();
    assert_eq!(reported_after(&mut agent, 4).await, None, "corosync may still load it");
    assert_eq!(reported_after(&mut agent, 1).await.as_deref(), Some(TEXT));

    fake.world().pmxcfs_conf = None;
    assert_eq!(reported_after(&mut agent, 4).await, None, "each edit gets the full time");
    assert_eq!(reported_after(&mut agent, 1).await.as_deref(), Some(TEXT));
}
