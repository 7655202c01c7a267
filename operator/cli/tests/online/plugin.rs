//! Runs the built plugin in a temporary directory with the sample files and a kubeconfig.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::{Command, Stdio};

use serde_json::{Value, json};
use tempfile::TempDir;

/// The directory, which is deleted on drop.
pub struct Plugin(TempDir);

/// The result of a command.
#[derive(Debug)]
pub struct Output {
    pub code: Option<i32>,
    pub stdout: String,
    pub stderr: String,
}

impl Plugin {
    /// A plugin for the server at `url` and the namespace `pve`.
    pub fn new(url: &str) -> Self {
        Self::with_kubeconfig(&json!({"server": url}), &json!({}))
    }

    /// A plugin whose kubeconfig has this cluster and this user.
    pub fn with_kubeconfig(cluster: &Value, user: &Value) -> Self {
        let plugin = Self(TempDir::new().unwrap());
        let samples = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/offline/samples");
        for sample in fs::read_dir(samples).unwrap().map(Result::unwrap) {
            fs::copy(sample.path(), plugin.0.path().join(sample.file_name())).unwrap();
        }
        let context = json!({"cluster": "test", "user": "test", "namespace": "pve"});
        let kubeconfig = json!({
            "current-context": "test",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": "test", "user": user}],
            "contexts": [{"name": "test", "context": context}],
        });
        plugin.write("kubeconfig", &kubeconfig.to_string());
        plugin
    }

    pub fn read(&self, name: &str) -> String {
        fs::read_to_string(self.0.path().join(name)).unwrap()
    }

    pub fn write(&self, name: &str, contents: &str) {
        fs::write(self.0.path().join(name), contents).unwrap();
    }

    /// Puts a shell script into the plugin's `PATH`.
    pub fn install(&self, name: &str, script: &str) {
        self.write(name, &format!("#!/bin/sh\n{script}\n"));
        fs::set_permissions(self.0.path().join(name), fs::Permissions::from_mode(0o755)).unwrap();
    }

    /// A command whose arguments are separated by spaces. It inherits no environment.
    pub fn command(&self, arguments: &str) -> Command {
        let mut command = Command::new(env!("CARGO_BIN_EXE_kubectl-pvecm"));
        command.args(arguments.split(' ').filter(|word| !word.is_empty()));
        command.current_dir(&self.0).stdin(Stdio::null());
        command.env_clear().env("KUBECONFIG", "kubeconfig").env("PATH", self.0.path());
        command
    }

    pub fn run(&self, arguments: &str) -> Output {
        self.run_with(arguments, &[])
    }

    /// Runs a command with additional environment variables.
    pub fn run_with(&self, arguments: &str, environment: &[(&str, &str)]) -> Output {
        let output = self.command(arguments).envs(environment.iter().copied()).output().unwrap();
        Output {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }
}

impl Output {
    /// The standard output of a command that must have succeeded.
    #[track_caller]
    pub fn success(self) -> String {
        assert_eq!(self.code, Some(0), "{self:?}");
        self.stdout
    }

    /// Asserts exit code 2, and an error of one line that contains `expected`.
    #[track_caller]
    pub fn assert_error(&self, expected: &str) {
        assert_eq!((self.code, self.stderr.lines().count()), (Some(2), 1), "{self:?}");
        assert!(self.stderr.contains(expected), "no `{expected}` in {self:?}");
    }
}
