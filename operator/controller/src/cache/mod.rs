//! The watch caches, which every replica keeps up to date.
//!
//! The caches show that work is needed, but the objects are read from the server again before any
//! irreversible write. A trigger fires only after the cache has the new object, so a reconcile
//! never sees an older one. No write happens before all initial lists are complete.

mod compressed;
mod decoding;
mod list_splitter;
mod list_watch;
mod prune;
mod store;
mod watches;

pub use store::{Follower, Intake, Listener, Notifiers, Stores, intakes};
pub use watches::{Source, watch_all};
