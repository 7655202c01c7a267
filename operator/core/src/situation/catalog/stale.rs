//! Finds the entries that would apply to an imported guest, although they were not made for it.

use std::collections::{BTreeMap, BTreeSet};

use super::storage::{KEEP_ALL, RETENTION, retention_of};
use crate::pve::sections::sections;
use crate::situation::host_catalog::{
    Catalog, Files, Settings, entry_name, list_items, restrict, setting, text,
};

/// A backup job with its options.
pub(super) type Job<'a> = (String, BTreeMap<&'a str, &'a str>);

/// The jobs of jobs.cfg, and those of vzdump.cron by their line numbers.
pub(super) fn backup_jobs(files: &Files) -> Vec<Job<'_>> {
    let jobs = sections(text(files, "jobs.cfg")).filter(|job| job.kind == "vzdump").map(|job| {
        (job.name.to_owned(), job.properties().map(|(key, value, _)| (key, value)).collect())
    });
    let lines = (1..).zip(text(files, "vzdump.cron").lines());
    let cron = lines.filter_map(|(number, line): (u32, &str)| {
        // A disabled job has `#vzdump` as its command, and Proxmox VE still shows it.
        let job = Some(line).filter(|line| !line.trim_start().starts_with('#'))?;
        let (_, arguments) = job.split_once(" vzdump").or_else(|| job.split_once(" #vzdump"))?;
        let mut parts = arguments.split(" --");
        let guests = ("vmid", parts.next().unwrap_or_default());
        let options = parts.map(|part| part.split_once(' ').unwrap_or((part, "")));
        let options = options.map(|(key, value)| (key, value.trim_matches([' ', '\''])));
        Some((format!("vzdump.cron:{number}"), [guests].into_iter().chain(options).collect()))
    });
    jobs.chain(cron).collect()
}

/// Adds the entries that name a guest ID for which `exists` is false.
pub(super) fn find(catalog: &mut Catalog, files: &Files, exists: impl Fn(u32) -> bool) {
    let mut add = |kind: &str, name: &str, list: &str| {
        let ids = list_items(list).filter_map(|item| item.rsplit(':').next()?.parse().ok());
        let absent: BTreeSet<u32> = ids.filter(|id| !exists(*id)).collect();
        if !absent.is_empty() {
            catalog.stale.entry(entry_name(kind, name)).or_default().extend(absent);
        }
    };
    for (name, job) in backup_jobs(files) {
        for list in ["vmid", "exclude"].iter().filter_map(|key| job.get(key)) {
            add("backup-job", &name, list);
        }
    }
    for job in sections(text(files, "replication.cfg")) {
        add("replication-job", job.name, job.name.split('-').next().unwrap_or_default());
    }
    for resource in sections(text(files, "ha/resources.cfg")) {
        add("ha-resource", &format!("{}:{}", resource.kind, resource.name), resource.name);
    }
    for rule in sections(text(files, "ha/rules.cfg")) {
        add("ha-rule", rule.name, rule.value("resources").unwrap_or_default());
    }
    for line in text(files, "user.cfg").lines() {
        match line.split(':').collect::<Vec<_>>()[..] {
            ["pool", name, _, guests, ..] => add("pool", name, guests),
            ["acl", _, paths, ..] => {
                for id in list_items(paths).filter_map(|path| path.strip_prefix("/vms/")) {
                    add("permission", id, id);
                }
            }
            _ => {}
        }
    }
}

/// Adds the jobs that back up all guests and prune by their own retention.
pub(super) fn define_pruning_jobs(catalog: &mut Catalog, files: &Files) {
    for (name, job) in backup_jobs(files) {
        let get = |key: &str| job.get(key).copied();
        let is_for_all = get("all").is_some_and(|all| all != "0") || get("exclude").is_some();
        let retention = retention_of(get(RETENTION), get("maxfiles"));
        if let Some(kept) = retention.filter(|kept| is_for_all && kept != KEEP_ALL) {
            let storage = setting("storage", get("storage").unwrap_or("local"));
            let mut settings = Settings::from([storage, setting(RETENTION, &kept)]);
            restrict(&mut settings, get("node"));
            catalog.define("backup-job", &name, settings);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_comment_in_vzdump_cron_is_no_job() {
        let text = "# cluster wide vzdump cron schedule\nPATH=/bin\n0 2 * * * root vzdump 100\n0 3 * * * root #vzdump 101\n";
        let files = [("vzdump.cron".to_owned(), text.to_owned())].into();
        let names: Vec<_> = backup_jobs(&files).into_iter().map(|(name, _)| name).collect();
        assert_eq!(names, ["vzdump.cron:3", "vzdump.cron:4"]);
    }
}
