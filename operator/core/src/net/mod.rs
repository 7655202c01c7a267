//! A host's network: the files with its addresses and name, and the quality of its links.

pub mod host_files;
pub mod link_quality;
