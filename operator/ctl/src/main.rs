//! `pvecmctl`: see the library.

use std::process::ExitCode;

fn main() -> ExitCode {
    pvecmctl::main()
}
