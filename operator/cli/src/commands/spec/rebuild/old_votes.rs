//! Keeps the witness from voting for an old system disk, which has a certificate for the same cluster name.
//!
//! Nobody has those certificates any more, so they cannot be revoked one by one. The witness gets a new CA.

use crate::dialogue::flags::ApplyFlags;
use crate::dialogue::user;
use crate::output;
use crate::provision::ssh::Session;

const RISK: &str = "An old system disk that boots could take its vote, and with it the quorum";
const BY_HAND: &str =
    "`mv /etc/corosync/qnetd/nssdb /etc/corosync/qnetd/nssdb.old && systemctl stop corosync-qnetd`";

/// Replaces the witness's CA if it has signed only for this cluster. Otherwise, says what is left to do.
pub async fn end(
    witness: Option<&mut Session>,
    cluster: &str,
    flags: &ApplyFlags,
) -> anyhow::Result<()> {
    let Some(session) = witness else {
        output::note(format!(
            "warning: the witness may still accept the old nodes. {RISK}. If it serves no other cluster, run {BY_HAND} there."
        ));
        return Ok(());
    };
    let host = session.facts.hostname.clone();
    let mut signed = session.qnetd_signed().await?;
    let Some(own) = signed.iter().position(|name| name == cluster) else { return Ok(()) };
    signed.remove(own);
    if !signed.is_empty() {
        output::note(format!(
            "warning: {host} keeps its CA, which has signed for {} too. So it still accepts the old nodes. {RISK}. Wipe those disks.",
            signed.join(", ")
        ));
        return Ok(());
    }
    output::note(format!("{host} still accepts the old nodes. {RISK}."));
    user::require_consent(flags.is_agreed(), &format!("Give corosync-qnetd on {host} a new CA?"))?;
    Ok(session.retire_qnetd_authority().await?)
}
