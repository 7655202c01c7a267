//! Runs the offline commands of the built plugin on files in a directory, and checks their output.

#![expect(clippy::unwrap_used, reason = "a test ends at the first thing that goes wrong")]

mod edit;
mod field_files;
mod guide;
mod input;
mod output;
mod sandbox;
