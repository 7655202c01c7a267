//! Queries the other nodes over SSH, using the trust that Proxmox VE sets up between nodes
//! (facts/pve.md 1.3): root's key and the host keys in /etc/pve/nodes. Only `stat` and `tail` run
//! on the peer.

use std::io;
use std::path::Path;
use std::process::{Output, Stdio};

use pvecm_core::node::boot_check::{Said, Weight};
use tokio::io::{AsyncRead, AsyncReadExt as _};
use tokio::process::Command;

use super::retry::NoAnswer;
use crate::adapters::QUESTION;

/// What `tail` puts above the first file, and between the two.
const FIRST: &str = "==> /etc/pve/corosync.conf <==\n";
const SECOND: &str = "\n==> /etc/corosync/corosync.conf <==\n";
const WRITABLE: u32 = 0o200;
/// An answer has two files, and pmxcfs stores no file above 1 MiB.
const MAX_ANSWER_MIB: u64 = 3;

/// Asks one node at one address, once.
pub async fn ask(name: &str, address: &str) -> Result<Said, NoAnswer> {
    let mut ssh = Command::new("ssh");
    ssh.args(["-n", "-T", "-e", "none", "-o", "BatchMode=yes"]);
    ssh.arg("-o").arg(format!("HostKeyAlias={name}"));
    // As Proxmox VE 8 and later do it; before that all keys are in the system's one file.
    let known = format!("/etc/pve/nodes/{name}/ssh_known_hosts");
    if Path::new(&known).exists() {
        ssh.arg("-o").arg(format!("UserKnownHostsFile={known}"));
        ssh.args(["-o", "GlobalKnownHostsFile=none"]);
    }
    ssh.arg(format!("root@{address}")).arg(QUESTION);
    let output = limited_output(ssh).await.map_err(NoAnswer::Ssh)?;
    if !output.status.success() {
        return Err(failure(&String::from_utf8_lossy(&output.stderr)));
    }
    answer(name, &output.stdout).ok_or(NoAnswer::InvalidAnswer)
}

/// Like `Command::output`, but kills a command that prints too much. A peer's shell can print
/// without end, and that would exhaust this host's memory while it boots.
async fn limited_output(mut command: Command) -> io::Result<Output> {
    command.stdin(Stdio::null()).stdout(Stdio::piped()).stderr(Stdio::piped());
    let mut child = command.kill_on_drop(true).spawn()?;
    let (stdout, stderr) =
        tokio::try_join!(read_limited(child.stdout.take()), read_limited(child.stderr.take()))?;
    Ok(Output { status: child.wait().await?, stdout, stderr })
}

async fn read_limited(pipe: Option<impl AsyncRead + Unpin>) -> io::Result<Vec<u8>> {
    let mut pipe = pipe.ok_or(io::ErrorKind::BrokenPipe)?.take((MAX_ANSWER_MIB << 20) + 1);
    let mut bytes = Vec::new();
    pipe.read_to_end(&mut bytes).await?;
    if pipe.limit() == 0 {
        return Err(io::Error::other(format!("the answer is larger than {MAX_ANSWER_MIB} MiB")));
    }
    Ok(bytes)
}

/// ssh exits with 255 for every failure, so only its message tells a refused login from a network
/// error.
fn failure(stderr: &str) -> NoAnswer {
    const REFUSALS: [&str; 3] =
        ["Permission denied (", "Too many authentication failures", "Host key verification failed"];
    let message = stderr.trim().to_owned();
    if REFUSALS.iter().any(|refusal| stderr.contains(refusal)) {
        NoAnswer::Refused(message)
    } else {
        NoAnswer::Unreachable(message)
    }
}

fn answer(name: &str, output: &[u8]) -> Option<Said> {
    let (mode, files) = std::str::from_utf8(output).ok()?.split_once('\n')?;
    let mode = u32::from_str_radix(mode.trim(), 16).ok()?;
    let weight = if mode & WRITABLE == 0 { Weight::Alone } else { Weight::Quorate };
    // A key with a forced command runs the query that authorized_keys has stored, which may ask for
    // only one file.
    let files = files.strip_prefix(FIRST).unwrap_or(files);
    let (cluster, disk) = match files.split_once(SECOND) {
        Some((cluster, disk)) => (cluster, Some(disk.to_owned())),
        None => (files, None),
    };
    Some(Said::by_node(name.to_owned(), weight, (cluster.to_owned(), disk)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn an_oversized_answer_is_refused() {
        let run = |script: &str| {
            let mut shell = Command::new("sh");
            shell.args(["-c", script]);
            limited_output(shell)
        };
        for script in ["exec head -c 64M /dev/zero", "exec head -c 64M /dev/zero >&2"] {
            let error = run(script).await.map(|output| output.status).unwrap_err();
            assert_eq!(error.to_string(), "the answer is larger than 3 MiB");
        }
        let output = run("head -c 3M /dev/zero; echo no >&2; exit 4").await.unwrap();
        assert_eq!((output.stdout.len(), output.status.code()), (3 << 20, Some(4)));
        assert_eq!(output.stderr, b"no\n");
    }

    #[test]
    fn a_refused_login_is_distinguished_from_a_network_error() {
        for (stderr, is_refused) in [
            ("root@10.0.0.2: Permission denied (publickey,password).\r\n", true),
            ("Host key verification failed.\r\n", true),
            ("ssh: connect to host 10.0.0.2 port 22: No route to host\r\n", false),
            ("ssh: connect to host 10.0.0.2 port 22: Network is unreachable\r\n", false),
            ("ssh: connect to host 10.0.0.2 port 22: Connection refused\r\n", false),
        ] {
            assert_eq!(matches!(failure(stderr), NoAnswer::Refused(_)), is_refused, "{stderr}");
        }
    }

    #[test]
    fn the_mode_of_the_link_says_whether_the_peer_is_quorate() {
        let weight = |output: &str| answer("n1", output.as_bytes()).map(|said| said.weight);
        assert_eq!(weight("a1ed\ntotem {\n}\n"), Some(Weight::Quorate));
        assert_eq!(weight("a16d\ntotem {\n}\n"), Some(Weight::Alone));
        assert_eq!(weight("welcome to n1\na1ed\ntotem {\n}\n"), None);
        assert_eq!(weight(""), None);
        assert_eq!(answer("n1", b"a1ed\ntotem {\n}\n").unwrap().text, "totem {\n}\n");
    }

    /// Runs the remote command in a local shell, on temporary files.
    #[test]
    fn each_file_of_a_peer_is_read_as_it_is() {
        let folder = tempfile::tempdir().unwrap();
        let at = |name: &str| folder.path().join(name).display().to_string();
        let text = |version: u64| format!("totem {{\n  config_version: {version}\n}}\n");
        let ask = || {
            let question = QUESTION.replace("/etc/pve/local", "/proc/self/exe");
            let question = question.replace("/etc/pve/corosync.conf", &at("cluster"));
            let question = question.replace("/etc/corosync/corosync.conf", &at("disk"));
            let said = std::process::Command::new("sh").arg("-c").arg(question).output().unwrap();
            assert!(said.status.success(), "{said:?}");
            let said = String::from_utf8(said.stdout).unwrap();
            let said = said.replace(&at("cluster"), "/etc/pve/corosync.conf");
            let said = said.replace(&at("disk"), "/etc/corosync/corosync.conf");
            answer("n1", said.replacen("a1ff", "a16d", 1).as_bytes()).unwrap().text
        };
        std::fs::write(at("cluster"), text(6)).unwrap();
        assert_eq!(ask(), text(6));
        std::fs::write(at("disk"), text(7)).unwrap();
        assert_eq!(ask(), text(7));
        std::fs::write(at("disk"), text(5)).unwrap();
        assert_eq!(ask(), text(6));
    }
}
