//! `kubectl-pvecm`: see the library.

use std::process::ExitCode;

fn main() -> ExitCode {
    kubectl_pvecm::main()
}
