//! A catalogue of the known corosync.conf keys: valid values, defaults, and how a change takes
//! effect.
//!
//! The data is static. Iterate it with [`sections`], or look up a [`Key`] with [`find`]. The limits
//! that corosync enforces (integer widths, bounds and enum values) were measured with
//! `corosync -t` 3.1.7, and are kept separate from the recommended ranges.
//!
//! The tables are in `totem`, `nodes`, `quorum` and `daemon`.

mod daemon;
mod key;
mod kind;
mod nodes;
mod quorum;
mod totem;

#[cfg(test)]
mod tests;

pub use key::{Change, Key, Section, Standing, TakesEffect, address_link};
pub use kind::{Bounds, Kind, Number, Unit, Width};

/// Every section with its keys.
pub fn sections() -> impl Iterator<Item = &'static Section> {
    [totem::SECTIONS, nodes::SECTIONS, quorum::SECTIONS, daemon::SECTIONS].into_iter().flatten()
}

/// Looks up a key by section path (dotted, without labels, such as `totem.interface`) and by its
/// name in the file. Returns `None` for an unknown key, which corosync stores but does not use.
pub fn find(section: &str, name: &str) -> Option<&'static Key> {
    let keys = sections().filter(|known| is_path(known.path, section)).flat_map(|s| s.keys);
    keys.into_iter().find(|key| key.is_named(name))
}

/// Whether a section of this path (as for [`find`]) is known.
pub fn is_section(section: &str) -> bool {
    let starts = |known: &Section| {
        let depth = section.split('.').count();
        let outer: Vec<&str> = known.path.split('.').take(depth).collect();
        outer.len() == depth && is_path(&outer.join("."), section)
    };
    sections().any(starts)
}

fn is_path(known: &str, path: &str) -> bool {
    if !known.as_bytes().contains(&b'*') {
        return known == path;
    }
    let mut known = known.split('.');
    let mut steps = path.split('.');
    loop {
        match (known.next(), steps.next()) {
            (None, None) => return true,
            (Some(one), Some(other)) if one == other || one == "*" => {}
            (_, _) => return false,
        }
    }
}
