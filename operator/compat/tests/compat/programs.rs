//! The benchmarks and the example of a release, as callers of `pvecm-core` and `pvecm-crds`. They
//! must compile unchanged, and never run. As modules of this test, they need no binary of their own.
//!
//! Those of `d7d065f0` are the same files as those of `485d7cfc`.

#![allow(dead_code, deprecated, reason = "the programs only have to compile")]
#![allow(clippy::all, clippy::pedantic, reason = "the programs cannot follow newer lints")]

#[rustfmt::skip]
#[path = "../../programs/485d7cfc/conf.rs"]
mod conf;

#[rustfmt::skip]
#[path = "../../programs/485d7cfc/generate.rs"]
mod generate;

#[rustfmt::skip]
#[path = "../../programs/485d7cfc/plan.rs"]
mod plan;
