//! The commands that work over SSH, against the real sshd of the hosts. The user works on `w1`.

mod agents;
mod defaults;
mod diagnosis;
mod everyday;
mod faults;
pub mod first_run;
mod mistakes;
mod repairs;
mod token_watch;
pub mod workstation;
