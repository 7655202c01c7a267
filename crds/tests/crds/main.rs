//! Tests the CRDs, their conversion and their documentation through the public API.

mod conversion;
mod generated_crds;
mod problems;
mod reference_docs;
mod rules;
