//! Offers to reissue a certificate authority that strict clients reject. That is only a risk, so the
//! operator plans its repair only on request.

use pvecm_core::health::{Code, Problem};
use pvecm_crds::PveCluster;

use crate::dialogue::ownership::foreign_managers;
use crate::dialogue::user;
use crate::output;

const QUESTION: &str = "Reissue it? The nodes keep their certificates and fingerprints.";

/// Shows the risk if it is listed, and returns whether the user wants its repair. A refusal is no error.
pub(super) fn is_wanted(cluster: &PveCluster, is_agreed: bool) -> anyhow::Result<bool> {
    let mut listed = cluster.reported().into_iter().flat_map(|it| &it.problems).map(Problem::from);
    let risk = listed.find(|it| it.code == Code::AuthorityRejected && it.is_of_own_authority());
    let is_requested = cluster.spec.repairs.as_ref().is_some_and(|it| it.reissue_authority);
    let Some(risk) = risk else { return Ok(false) };
    output::quote(&risk.description())?;
    if !is_requested && !foreign_managers(cluster).is_empty() {
        output::note(
            "Another tool manages the spec. To have the authority reissued, set `repairs.enabled` \
             and `repairs.reissueAuthority` to true there.",
        );
        return Ok(false);
    }
    Ok(is_agreed || is_requested || user::confirm(QUESTION)? == Some(true))
}
