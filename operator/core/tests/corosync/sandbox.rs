//! Runs the real `corosync -t` in a temporary directory. That command starts no daemon, opens no
//! socket and does not need root.

use std::fs;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use pvecm_core::conf::edit::set;
use pvecm_core::conf::{Document, SectionPath};

const COROSYNC: &str = "/usr/sbin/corosync";

/// Whether the installed corosync treats the byte 0xA0 as white space. The parser does not, as
/// corosync 3.1.7.
pub fn trims_byte_a0() -> bool {
    let output = Command::new(COROSYNC).arg("-v").output().unwrap();
    let output = String::from_utf8_lossy(&output.stdout);
    let version = output.split('\'').nth(1).expect("`corosync -v` quotes its version");
    let numbers: Vec<u32> = version.split('.').map_while(|part| part.parse().ok()).collect();
    numbers > vec![3, 1, 7]
}

/// A temporary directory with an authkey. It is removed on drop.
pub struct Sandbox(PathBuf);

impl Drop for Sandbox {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

impl Sandbox {
    /// Fails the test if corosync is not installed. Under `cargo xtask check` it returns `None`
    /// instead, and prints the line by which xtask counts the test as skipped.
    pub fn new(name: &str) -> Option<Self> {
        if !Path::new(COROSYNC).exists() {
            assert!(
                std::env::var_os("PVECM_SKIP_MISSING").is_some(),
                "this test needs {COROSYNC}: install corosync, or run `cargo xtask check`, which \
                 skips it"
            );
            let test = std::thread::current().name().unwrap_or(name).to_owned();
            // The test runner would capture `println!`.
            let line = format!("\nskipped: {test} needs {COROSYNC}\n");
            std::io::stdout().write_all(line.as_bytes()).unwrap();
            return None;
        }
        let directory = std::env::temp_dir().join(format!("pvecm-{name}-{}", std::process::id()));
        fs::create_dir_all(&directory).unwrap();
        fs::write(directory.join("authkey"), [7; 256]).unwrap();
        Some(Self(directory))
    }

    /// Returns the exit code and stderr of `corosync -t` for this file. The code is `None` if a
    /// signal ended it. Name resolution times out after one second.
    pub fn verdict(&self, bytes: &[u8]) -> (Option<i32>, String) {
        let file = self.0.join("corosync.conf");
        fs::write(&file, bytes).unwrap();
        let mut command = Command::new(COROSYNC);
        command.arg("-c").arg(&file).arg("-t").current_dir(&self.0);
        let output = command.env("RES_OPTIONS", "timeout:1 attempts:1").output().unwrap();
        (output.status.code(), String::from_utf8_lossy(&output.stderr).into_owned())
    }

    /// Returns the path of the key file, which every checked document must use.
    pub fn key_file(&self) -> String {
        self.0.join("authkey").to_str().unwrap().to_owned()
    }

    /// Asserts that corosync accepts the document, after setting the key file and logging to
    /// stderr.
    #[track_caller]
    pub fn accepts(&self, document: &Document) {
        let totem = SectionPath::top("totem");
        let document = set(document, &totem, "keyfile", &self.key_file()).unwrap();
        let logging = SectionPath::top("logging");
        let document = set(&document, &logging, "to_stderr", "yes").unwrap();
        let document = set(&document, &logging, "to_syslog", "no").unwrap();
        let (code, messages) = self.verdict(document.as_bytes());
        let text = String::from_utf8_lossy(document.as_bytes()).into_owned();
        assert_eq!(code, Some(0), "{messages}\n{text}");
    }
}
