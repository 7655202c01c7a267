//! Lint codes and their help texts.

use std::fmt;

use serde::{Serialize, Serializer};

/// A lint code, which identifies a type of finding. Codes are stable because scripts depend on
/// them.
#[derive(Debug, PartialEq, Eq)]
pub struct Code {
    /// The kebab-case name, such as `comment-in-value`.
    pub name: &'static str,
    /// A one-line summary.
    pub title: &'static str,
    /// How the program that reads the file behaves, the consequence for the cluster, and the fix.
    pub explanation: &'static str,
    /// The evidence: a measurement, or a source file of a specific version.
    pub source: &'static str,
}

impl fmt::Display for Code {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(self.name)
    }
}

impl Serialize for Code {
    /// Serialises only the name.
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.serialize_str(self.name)
    }
}
