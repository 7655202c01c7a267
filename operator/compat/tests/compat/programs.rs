//! The benchmarks and the example of a release, as callers of `pvecm-core` and `pvecm-crds`. They
//! must compile unchanged, and never run. As modules of this test, they need no binary of their own.
//!
//! A release has no copy of a file that equals that of an earlier release.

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

#[rustfmt::skip]
#[path = "../../programs/071cf263/plan.rs"]
mod plan_071cf263;
