//! Runs the few seeds of the full simulation that `cargo xtask check` has time for.

use pvecm_sim::run::{Options, run};

#[test]
fn a_seed_repeats_exactly() {
    for seed in 0..4 {
        let (one, other) = (run(seed, Options::default()), run(seed, Options::default()));
        assert!(one.steps > 50, "a seed in which nothing happens proves nothing");
        assert_eq!((one.hash, one.steps, one.end), (other.hash, other.steps, other.end));
    }
}

#[test]
fn the_first_seeds_violate_no_invariant() {
    for seed in 0..4 {
        assert_eq!(run(seed, Options::default()).broken, None, "cargo xtask sim --seed {seed}");
    }
}
