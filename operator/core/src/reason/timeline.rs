//! The events that have led to a reboot.

use std::fmt;

use serde::{Deserialize, Serialize};

/// An event, or a remark on the events. It prints as one line of a problem's evidence.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct TimelineEntry {
    /// The node's local time of an event.
    pub time: Option<String>,
    /// What has happened.
    pub text: String,
}

impl TimelineEntry {
    /// Something that has happened at this time.
    pub fn event(time: impl Into<String>, text: impl Into<String>) -> Self {
        Self { time: Some(time.into()), text: text.into() }
    }

    /// A sentence without a time.
    pub fn remark(text: impl Into<String>) -> Self {
        Self { time: None, text: text.into() }
    }
}

impl fmt::Display for TimelineEntry {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.time {
            Some(time) => write!(f, "{time}  {}", self.text),
            None => f.write_str(&self.text),
        }
    }
}
