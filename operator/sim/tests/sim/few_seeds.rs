//! Runs the few seeds of the full simulation that `cargo xtask check` has time for.

use pvecm_sim::run::{Options, run};

#[test]
fn the_first_seeds_violate_no_invariant() {
    for seed in 0..4 {
        assert_eq!(run(seed, Options::default()).broken, None, "cargo xtask sim --seed {seed}");
    }
}
