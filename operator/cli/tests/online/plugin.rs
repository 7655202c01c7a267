//! Runs the built plugin in a temporary directory with the sample files and a kubeconfig.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::CommandExt as _;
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
        Output::of(self.command(arguments).envs(environment.iter().copied()))
    }

    /// Runs a command as `pvecmctl` starts it.
    pub fn run_as_pvecmctl(&self, arguments: &str) -> Output {
        Output::of(self.command(arguments).arg0("pvecmctl"))
    }

    /// The same, with the width of a console.
    pub fn run_on_console(&self, arguments: &str) -> Output {
        Output::of(self.command(arguments).arg0("pvecmctl").env("COLUMNS", "80"))
    }

    /// Runs a command as `pvecmctl` in a terminal, and types one reply. All output is on stdout.
    pub fn run_in_terminal(&self, arguments: &str, reply: &str) -> Output {
        self.write("reply", &format!("{reply}\n"));
        let line = format!("exec -a pvecmctl {} {arguments}", env!("CARGO_BIN_EXE_kubectl-pvecm"));
        let mut script = Command::new("/usr/bin/script");
        script.args(["--quiet", "--return", "--command", &line, "/dev/null"]).current_dir(&self.0);
        script.env_clear().env("KUBECONFIG", "kubeconfig").env("PATH", self.0.path());
        script.env("SHELL", "/bin/bash").env("NO_COLOR", "1");
        Output::of(script.stdin(fs::File::open(self.0.path().join("reply")).unwrap()))
    }
}

impl Output {
    fn of(command: &mut Command) -> Self {
        let output = command.output().unwrap();
        Self {
            code: output.status.code(),
            stdout: String::from_utf8(output.stdout).unwrap(),
            stderr: String::from_utf8(output.stderr).unwrap(),
        }
    }

    /// The standard output without its line breaks and alignment.
    pub fn words(&self) -> String {
        self.stdout.split_whitespace().collect::<Vec<_>>().join(" ")
    }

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
