//! Runs seeds of both simulations. `cargo xtask check` runs only `few_seeds`.

mod commands;
mod few_seeds;
mod many_seeds;
mod protocol_sim;
mod scripted;
