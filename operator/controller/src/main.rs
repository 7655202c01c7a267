//! The operator's binary. The logic is in the library.

use clap::Parser;
use pvecm_operator::flags::Flags;

// A thousand clusters need a few percent of one core. More threads would each add a heap.
#[tokio::main(flavor = "current_thread")]
async fn main() -> anyhow::Result<()> {
    // Two crypto providers are linked, so the first TLS connection would panic without a default.
    let provider = rustls::crypto::ring::default_provider().install_default();
    anyhow::ensure!(provider.is_ok(), "a TLS provider is installed already");
    let flags = Flags::parse();
    flags.start_log();
    pvecm_operator::run::run(flags).await
}
