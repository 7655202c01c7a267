//! The name by which the user knows this program.

use pvecm_core::reason::Program;

/// `pvecmctl` and the server's page start the plugin under the name `pvecmctl`.
pub fn current() -> Program {
    let is_front = std::env::args_os().next().is_some_and(|name| name == Program::Front.name());
    if is_front { Program::Front } else { Program::Plugin }
}
