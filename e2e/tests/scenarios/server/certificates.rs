//! The renewal of certificates. Lab hosts share the machine's clock, so openssl shortens the
//! certificates instead.

use anyhow::{Result, ensure};
use pvecm_e2e::{Host, Level};

use super::{PKI, Site, refuses};

#[test]
#[ignore = "runs with cargo xtask test --all"]
fn certificates_are_renewed_before_and_after_they_expire() -> Result<()> {
    let site = Site::up("server-renew", 1, Level::Hosts)?;
    let server = site.server()?;
    let node = site.lab.host("n1")?;
    let process = || server.sh("pidof kube-apiserver");
    let first = process()?;
    server.sh("systemctl start pvecm-server-renew")?;
    ensure!(process()? == first, "the timer restarted a server with fresh certificates");

    shorten(&server, 5)?;
    server.sh("systemctl restart pvecm-server-apiserver")?;
    ensure!(!serves_for_300_days(&server)?, "the shortened certificate is not in use");
    refuses(&server, "pvecm-server status", "run `pvecmctl server renew`")?;
    server.sh("systemctl start pvecm-server-renew")?;
    site.assert_manages(2)?;
    ensure!(serves_for_300_days(&server)?, "the API server's certificate was not renewed");

    // The server was off until everything had expired, even the agent's copy of the CA.
    shorten(&server, 0)?;
    let expired = server.sh(&format!("cat {PKI}/ca.crt"))?;
    server.crash()?;
    node.sh("systemctl stop pvecm-agent; test -f /var/lib/pvecm-agent/ca.crt")?;
    node.write_file("/var/lib/pvecm-agent/ca.crt", expired.as_bytes(), 0o644)?;
    node.sh("systemctl start pvecm-agent")?;
    server.boot()?;
    site.assert_manages(3)?;
    let renewed = server.sh(&format!("cat {PKI}/ca.crt"))?;
    ensure!(renewed != expired, "the CA was not renewed");
    site.assert_quorum_was_kept()
}

/// Signs every certificate again, so that it expires in `days`. With 0, it expires at once.
pub fn shorten(server: &Host<'_>, days: u8) -> Result<()> {
    let script = format!(
        "cd {PKI}
         for pair in apiserver:ca admin:ca etcd:etcd-ca etcd-client:etcd-ca; do
             name=${{pair%:*}} ca=${{pair#*:}}
             openssl x509 -x509toreq -copy_extensions copy -in $name.crt -key $name.key |
                 openssl x509 -req -copy_extensions copy -CA $ca.crt -CAkey $ca.key \
                     -days {days} -out new
             mv new $name.crt
         done
         for ca in ca etcd-ca; do
             openssl x509 -in $ca.crt -key $ca.key -days {days} -out new
             mv new $ca.crt
         done"
    );
    server.sh(&script).map(drop)
}

fn serves_for_300_days(server: &Host<'_>) -> Result<bool> {
    server.sh("openssl s_client -connect 127.0.0.1:6443 </dev/null | openssl x509 -out served")?;
    let seconds = (300 * 24 * 3600).to_string();
    Ok(server.exec(&["openssl", "x509", "-in", "served", "-checkend", &seconds])?.success())
}
