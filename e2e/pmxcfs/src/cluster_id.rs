//! The file `cluster-id`, which only pmxcfs itself writes.

use std::fs::File;
use std::io::Read as _;

use nix::errno::Errno;

use crate::tree::{Op, Tree};

pub const PATH: &str = "cluster-id";
const ALPHABET: &[u8; 32] = b"abcdefghijklmnopqrstuvwxyz234567";
const LENGTH: usize = 20;

/// Whether the tree has no ID, or only the empty file of an interrupted attempt.
pub fn is_missing(tree: &Tree) -> bool {
    tree.file(PATH).is_none_or(<[u8]>::is_empty)
}

/// Whether a program is refused this operation. Forced local mode lets it take the file away.
pub fn forbids(op: &Op, is_forced_local: bool) -> bool {
    match op {
        Op::Remove { path, .. } => path == PATH && !is_forced_local,
        Op::Rename { from, to } => to == PATH || (from == PATH && !is_forced_local),
        Op::Mkdir { path }
        | Op::Create { path }
        | Op::Write { path, .. }
        | Op::Truncate { path, .. }
        | Op::Touch { path, .. }
        | Op::Unlock { path } => path == PATH,
    }
}

/// Writes a random ID through `perform`.
pub fn create(mut perform: impl FnMut(&Op) -> Result<(), Errno>) -> Result<(), Errno> {
    let mut random = [0; LENGTH];
    let read = File::open("/dev/urandom").and_then(|mut source| source.read_exact(&mut random));
    read.map_err(|_| Errno::EIO)?;
    let mut data = random.map(|byte| ALPHABET[usize::from(byte) % ALPHABET.len()]).to_vec();
    data.push(b'\n');
    match perform(&Op::Create { path: PATH.to_owned() }) {
        Ok(()) | Err(Errno::EEXIST) => {
            perform(&Op::Write { path: PATH.to_owned(), offset: 0, data })
        }
        Err(errno) => Err(errno),
    }
}
