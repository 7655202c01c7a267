//! What Proxmox VE does by itself once a file has other contents. A restore says so before it asks,
//! because a difference of one word can shut a guest down.

use std::collections::BTreeMap;

use crate::pve::schema::{self, Schema};
use crate::pve::sections::{Section, sections};

/// One section of the present file, and of the restored one.
struct Pair<'a> {
    now: Option<Section<'a>>,
    restored: Option<Section<'a>>,
}

type Describe = fn(&Pair<'_>) -> Option<String>;

/// The effects of replacing the file at this path below /etc/pve. A missing file is an empty text.
pub fn effects(path: &str, now: &str, restored: &str) -> Vec<String> {
    let (describe, schema): (Describe, &Schema) = match path {
        "ha/resources.cfg" => (of_resource, &schema::HA_RESOURCES),
        "ha/rules.cfg" => (of_rule, &schema::HA_RULES),
        "ha/groups.cfg" => (of_rule, &schema::HA_GROUPS),
        "jobs.cfg" => (of_job, &schema::JOBS),
        "replication.cfg" => (of_replication, &schema::REPLICATION),
        "storage.cfg" => (of_storage, &schema::STORAGES),
        "vzdump.cron" if has_commands(restored) => {
            return vec![
                "the backup jobs in vzdump.cron will run, and may prune backups".to_owned(),
            ];
        }
        _other => return Vec::new(),
    };
    let changed = pairs(now, restored).into_iter().filter(Pair::differs);
    changed.filter_map(|pair| with_doubt(&pair, schema, describe(&pair))).collect()
}

/// An unknown key or value may change what the known ones do.
fn with_doubt(pair: &Pair<'_>, schema: &Schema, effect: Option<String>) -> Option<String> {
    let mut sides = pair.restored.iter().chain(&pair.now);
    let Some((entry, unknown)) = sides.find_map(|it| Some((it, schema.unknown_in(it)?))) else {
        return effect;
    };
    let otherwise = effect.map(|effect| format!("; without that, {effect}")).unwrap_or_default();
    let Section { kind, name, .. } = entry;
    Some(format!(
        "the effect of `{kind}: {name}` is not known, because it has {unknown}{otherwise}"
    ))
}

fn has_commands(crontab: &str) -> bool {
    crontab.lines().any(|line| !line.starts_with('#') && line.contains("vzdump"))
}

fn pairs<'a>(now: &'a str, restored: &'a str) -> Vec<Pair<'a>> {
    let mut pairs = BTreeMap::new();
    for section in sections(now) {
        pairs.insert(section.name, Pair { now: Some(section), restored: None });
    }
    for section in sections(restored) {
        let pair = pairs.entry(section.name).or_insert(Pair { now: None, restored: None });
        pair.restored = Some(section);
    }
    pairs.into_values().collect()
}

impl<'a> Pair<'a> {
    /// The restored section, or else the one that goes.
    fn either(&self) -> Option<&Section<'a>> {
        self.restored.as_ref().or(self.now.as_ref())
    }

    fn differs(&self) -> bool {
        let settings = |section: &Section<'a>| -> BTreeMap<&str, &str> {
            let properties = section.properties().filter(|(key, _, _)| *key != "comment");
            properties.map(|(key, value, _)| (key, value)).collect()
        };
        self.now.as_ref().map(settings) != self.restored.as_ref().map(settings)
    }
}

fn requested_state<'a>(resource: &Section<'a>) -> &'a str {
    match resource.value("state") {
        None | Some("enabled") => "started",
        Some(state) => state,
    }
}

fn of_resource(pair: &Pair<'_>) -> Option<String> {
    let guest = pair.either().map(|it| format!("{}:{}", it.kind, it.name))?;
    let now = pair.now.as_ref().map(requested_state);
    let restored = pair.restored.as_ref().map(requested_state);
    let [old_group, new_group] = [&pair.now, &pair.restored].map(|it| it.as_ref()?.value("group"));
    match restored {
        _ if now == restored => (old_group != new_group).then(|| format!("HA may migrate {guest}")),
        Some("started") => Some(format!("HA will start {guest} unless it runs")),
        Some("stopped" | "disabled") => Some(format!("HA will shut down {guest} if it runs")),
        Some(_) | None => Some(format!("HA will no longer manage {guest}")),
    }
}

fn of_rule(pair: &Pair<'_>) -> Option<String> {
    let rule = pair.either()?;
    let guests = rule.value("resources").unwrap_or("the guests");
    Some(format!("HA may migrate {guests}, because `{}: {}` changes", rule.kind, rule.name))
}

fn of_job(pair: &Pair<'_>) -> Option<String> {
    let is_enabled = |job: &&Section<'_>| job.value("enabled") != Some("0");
    let job = pair.either()?;
    let (kind, effect) = match job.kind {
        "vzdump" => ("backup", ", and may prune older backups"),
        other => (other, ""),
    };
    if !pair.restored.iter().any(|job| is_enabled(&job)) {
        let running = pair.now.as_ref().filter(is_enabled)?;
        return Some(format!("the {kind} job {} will no longer run", running.name));
    }
    let schedule = job.value("schedule").unwrap_or_default();
    Some(format!("the {kind} job {} will run at `{schedule}`{effect}", job.name))
}

fn of_replication(pair: &Pair<'_>) -> Option<String> {
    let is_enabled = |job: &&Section<'_>| !job.flag("disable");
    let Some(job) = pair.restored.as_ref().filter(is_enabled) else {
        let running = pair.now.as_ref().filter(is_enabled)?;
        return Some(format!("the replication job {} will no longer run", running.name));
    };
    let guest = job.name.split('-').next()?;
    let target = job.value("target").unwrap_or("its target");
    let action = if job.value("remove_job").is_some() { "may delete" } else { "will overwrite" };
    Some(format!(
        "the replication job {} {action} the disks of guest {guest} on {target}",
        job.name
    ))
}

fn of_storage(pair: &Pair<'_>) -> Option<String> {
    let Some(storage) = &pair.restored else {
        return Some(format!("the guests lose access to the storage {}", pair.either()?.name));
    };
    let retention = storage.value("prune-backups").filter(|it| *it != "keep-all=1")?;
    let is_new = pair.now.as_ref().and_then(|now| now.value("prune-backups")) != Some(retention);
    is_new.then(|| {
        format!("the next backup to {} will prune the others by {retention}", storage.name)
    })
}
