//! Maps between inode numbers, which the kernel uses, and paths, which the tree uses.
//!
//! Numbers are never reused or freed, because the kernel may still refer to an old one. A lab's
//! tree has at most a few thousand paths.

use std::collections::HashMap;

/// The two-way table. The root directory (the empty path) is inode 1, as FUSE requires.
#[derive(Debug)]
pub struct Inodes {
    paths: HashMap<u64, String>,
    numbers: HashMap<String, u64>,
    next: u64,
}

impl Default for Inodes {
    fn default() -> Self {
        Self {
            paths: HashMap::from([(1, String::new())]),
            numbers: HashMap::from([(String::new(), 1)]),
            next: 2,
        }
    }
}

impl Inodes {
    /// Returns the path of an inode, or `None` if a rename replaced its file.
    pub fn path(&self, number: u64) -> Option<String> {
        self.paths.get(&number).cloned()
    }

    /// Returns the inode number of a path, and assigns one if needed.
    pub fn number(&mut self, path: &str) -> u64 {
        if let Some(number) = self.numbers.get(path) {
            return *number;
        }
        let number = self.next;
        self.next += 1;
        self.paths.insert(number, path.to_owned());
        self.numbers.insert(path.to_owned(), number);
        number
    }

    /// Records a rename. The kernel keeps the inode number of the moved file.
    pub fn moved(&mut self, from: &str, to: &str) {
        if let Some(replaced) = self.numbers.remove(to) {
            self.paths.remove(&replaced);
        }
        if let Some(number) = self.numbers.remove(from) {
            self.paths.insert(number, to.to_owned());
            self.numbers.insert(to.to_owned(), number);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rename_keeps_the_inode_and_invalidates_the_replaced_one() {
        let mut inodes = Inodes::default();
        let new = inodes.number("conf.new");
        let old = inodes.number("conf");
        inodes.moved("conf.new", "conf");
        assert_eq!(inodes.path(new).as_deref(), Some("conf"));
        assert_eq!(inodes.path(old), None);
        assert_eq!(inodes.number("conf"), new);
        assert!(inodes.number("conf.new") > old);
    }
}
