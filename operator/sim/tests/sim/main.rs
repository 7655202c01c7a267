//! Runs seeds of both simulations. `cargo xtask check` skips `many_seeds`.

mod commands;
mod few_seeds;
mod many_seeds;
mod protocol_sim;
mod scripted;
