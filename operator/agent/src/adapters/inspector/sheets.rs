//! Finds the recovery sheets that `copy enable` or a rebuild has left on this node.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

use pvecm_core::pve::outside_copy::sheet::Keys;

/// A sheet has about 2 KiB.
const MOST_BYTES: u64 = 16 << 10;

/// Only files with `sheet` in their name are read, because this runs with every inspection.
pub(super) fn find(directory: &Path) -> BTreeSet<String> {
    let mut sheets = BTreeSet::new();
    for entry in fs::read_dir(directory).into_iter().flatten().flatten() {
        let is_candidate = entry.file_name().to_str().is_some_and(|name| name.contains("sheet"))
            && entry.metadata().is_ok_and(|it| it.is_file() && it.len() <= MOST_BYTES);
        let path = entry.path();
        if is_candidate && fs::read_to_string(&path).is_ok_and(|text| Keys::parse(&text).is_ok()) {
            sheets.insert(path.display().to_string());
        }
    }
    sheets
}

#[cfg(test)]
mod tests {
    use pvecm_compat::{PREVIOUS, stored};

    use super::*;

    #[test]
    fn a_sheet_is_found_by_its_key() {
        let home = tempfile::tempdir().unwrap();
        let sheet = stored(PREVIOUS, "outside-copy/sheet.txt");
        let write = |name: &str, text: &str| {
            let path = home.path().join(name);
            fs::write(&path, text).unwrap();
            path.display().to_string()
        };
        let sheets = ["pvecm-sheet-b834cdcd.txt", "sheet.txt"].map(|name| write(name, &sheet));
        write("cheat-sheet.txt", "qm list");
        assert_eq!(find(home.path()), BTreeSet::from(sheets));
    }
}
