//! Runs the built plugin against servers that each test starts on loopback.

#![expect(clippy::unwrap_used, reason = "a test ends at the first thing that goes wrong")]

mod check;
mod every_command;
mod flags;
mod help;
mod isolation;
mod json_keys;
mod login;
mod maintenance;
mod mistakes;
mod nodes;
mod outage;
mod plugin;
mod proxy;
mod repair;
mod server;
mod sheet;
mod ui;
mod unfinished;
mod uninstall;
mod wording;
