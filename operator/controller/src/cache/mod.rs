//! The watch caches, which every replica keeps up to date.
//!
//! The caches show that work is needed, but the objects are read from the server again before any
//! irreversible write. A trigger fires only after the cache has the new object, so a reconcile
//! never sees an older one. No write happens before all initial lists are complete.

mod intake;
mod store;
mod watches;

pub use intake::{Follower, Intake, Listener, Notifiers, intakes};
pub use store::Stores;
pub use watches::{Source, watch_all};
