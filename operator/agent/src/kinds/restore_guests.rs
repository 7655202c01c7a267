//! Restores or gives up the writes that a merge of databases has lost.

use std::collections::BTreeSet;

use crate::history::restore;
use crate::ports::Host;
use crate::stage::daemons::write_in_time;
use crate::stage::error::ActionError;
use crate::stage::task::Task;

/// There is no rollback. A guest that is back does no harm, and the history has what it replaced.
pub async fn restore(
    host: &Host,
    task: &Task<'_>,
    [restore, overwrite, dismiss]: [BTreeSet<String>; 3],
) -> Result<(), ActionError> {
    let writes = |host: Host| async move {
        restore::dismiss(&host, &dismiss)?;
        Ok(restore::restore_guests(&host, &restore, &overwrite).await?)
    };
    write_in_time(host, task, writes).await.map_err(ActionError::RolledBack)
}
