//! The commands that work over SSH, against the real sshd of the hosts. The user works on `w1`.

mod agents;
mod diagnosis;
mod faults;
mod first_run;
mod token_watch;
mod workstation;
