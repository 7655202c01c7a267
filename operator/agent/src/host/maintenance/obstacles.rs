//! What speaks against a reboot of this host.

use pvecm_core::pve::tasks::LongTask;

use crate::ports::Host;

/// The work that a reboot would abort. Only consoles are known to be harmless.
pub fn busy(host: &Host) -> Option<String> {
    let tasks = host.guests.running_tasks();
    let task = match LongTask::among(&tasks).first() {
        Some(task) => task.name.to_owned(),
        None if let Some(kind) = tasks.first() => format!("a task of the type {kind}"),
        None => return installation(host),
    };
    let name = host.machine.hostname();
    Some(format!("{name} runs {task}, which a reboot would abort; wait for its end, or stop it"))
}

/// A reboot during an installation leaves packages half configured.
pub fn installation(host: &Host) -> Option<String> {
    let message = || format!("{} is installing packages", host.machine.hostname());
    host.orders.is_installing().then(message)
}

/// Proxmox VE applies that file at the next boot, and an untested network can cut the node off.
pub fn pending_network(host: &Host) -> Option<String> {
    host.orders.has_pending_network().then(|| {
        format!(
            "a boot of {} would apply /etc/network/interfaces.new; apply or revert it under System, \
             Network",
            host.machine.hostname()
        )
    })
}
