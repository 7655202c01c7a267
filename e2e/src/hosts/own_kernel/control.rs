//! Runs commands on a host with its own kernel, which `nsenter` cannot enter.
//!
//! Each command is one TCP connection over a card that only the host's switch has. No network fault
//! affects it, and no other host can reach it. The client sends one line of JSON and then its
//! standard input. The server answers with frames: a byte for the kind, two for the length, and data.

use std::fs::File;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{Ipv4Addr, Shutdown, SocketAddrV4, TcpListener, TcpStream};
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Command, Stdio};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;
use std::{env, thread};

use anyhow::{Context, Result, bail};
use nix::sched::{CloneFlags, setns};
use nix::sys::signal::{SigHandler, Signal, signal};
use serde::{Deserialize, Serialize};

/// The lab's end of the control card.
pub(crate) const CLIENT_ADDRESS: &str = "10.48.0.1/30";
const SERVER: SocketAddrV4 = SocketAddrV4::new(Ipv4Addr::new(10, 48, 0, 2), 7000);

const EXIT: u8 = 0;
const STDOUT: u8 = 1;
const STDERR: u8 = 2;
/// A shell's exit code for a program that it cannot find.
const NOT_STARTED: u8 = 127;

#[derive(Debug, Serialize, Deserialize)]
struct Request {
    argv: Vec<String>,
    env: Vec<(String, String)>,
}

/// Runs `argv` on the host with this process's environment and streams, and returns its exit code.
pub fn send(argv: Vec<String>) -> Result<u8> {
    let mut stream = TcpStream::connect_timeout(&SERVER.into(), Duration::from_secs(30))
        .context("the host does not accept commands")?;
    stream.set_nodelay(true)?;
    let line = serde_json::to_string(&Request { argv, env: env::vars().collect() })? + "\n";
    stream.write_all(line.as_bytes())?;
    let mut input = stream.try_clone()?;
    thread::spawn(move || {
        let _ended = copy(io::stdin(), |data| input.write_all(data));
        input.shutdown(Shutdown::Write)
    });
    loop {
        let (kind, data) = read_frame(&mut stream).context("the host stopped answering")?;
        match (kind, data.as_slice()) {
            (EXIT, [code]) => return Ok(*code),
            (STDOUT, _) => io::stdout().write_all(&data)?,
            (STDERR, _) => io::stderr().write_all(&data)?,
            _ => bail!("the host sent an invalid frame of kind {kind}"),
        }
        io::stdout().flush()?;
    }
}

/// Runs inside the host. It listens in the switch's network namespace, and runs the commands in the
/// host's.
pub fn serve() -> Result<()> {
    // A command may exit without reading its input.
    // SAFETY: ignoring a signal runs no code of ours.
    unsafe { signal(Signal::SIGPIPE, SigHandler::SigIgn) }?;
    let host = File::open("/proc/self/ns/net")?;
    let switch = File::open("/run/netns/switch").context("this is no host with its own kernel")?;
    setns(switch, CloneFlags::CLONE_NEWNET)?;
    let listener = TcpListener::bind(SERVER)?;
    setns(host, CloneFlags::CLONE_NEWNET)?;
    for stream in listener.incoming() {
        let stream = stream?;
        thread::spawn(move || respond(&stream));
    }
    Ok(())
}

fn respond(stream: &TcpStream) -> Result<()> {
    stream.set_nodelay(true)?;
    let mut input = BufReader::new(stream.try_clone()?);
    let mut line = String::new();
    input.read_line(&mut line)?;
    let mut started = start(serde_json::from_str(&line)?);
    let stdin = started.as_mut().ok().and_then(|child| child.stdin.take());
    thread::spawn(move || {
        if let Some(mut stdin) = stdin {
            let _closed = copy(&mut input, |data| stdin.write_all(data));
        }
        // Unread input would reset the connection, and the client would miss the exit code.
        copy(input, |_| Ok(()))
    });
    let output = Mutex::new(stream);
    let code = match started {
        Ok(child) => forward_output(child, &output)?,
        Err(error) => {
            write_frame(&output, STDERR, format!("{error:#}\n").as_bytes())?;
            NOT_STARTED
        }
    };
    Ok(write_frame(&output, EXIT, &[code])?)
}

fn start(request: Request) -> Result<Child> {
    let (program, arguments) = request.argv.split_first().context("no program given")?;
    let mut command = Command::new(program);
    command.args(arguments).env_clear().envs(request.env).current_dir("/root");
    command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped());
    command.spawn().with_context(|| format!("could not start {program}"))
}

/// Returns the exit code, or 128 + the signal number, once both output streams have ended.
fn forward_output(mut child: Child, output: &Mutex<&TcpStream>) -> Result<u8> {
    let stdout = child.stdout.take().context("no standard output")?;
    let stderr = child.stderr.take().context("no standard error")?;
    thread::scope(|scope| {
        scope.spawn(|| copy(stderr, |data| write_frame(output, STDERR, data)));
        let _client_gone = copy(stdout, |data| write_frame(output, STDOUT, data));
    });
    let status = child.wait()?;
    let code = status.code().or(status.signal().map(|signal| 128 + signal));
    Ok(u8::try_from(code.context("no exit code")?)?)
}

/// Passes everything from `source` to `sink`, in pieces that fit into a frame.
fn copy(mut source: impl Read, mut sink: impl FnMut(&[u8]) -> io::Result<()>) -> io::Result<()> {
    let mut buffer = vec![0; u16::MAX.into()];
    loop {
        match source.read(&mut buffer)? {
            0 => return Ok(()),
            length => sink(&buffer[..length])?,
        }
    }
}

fn write_frame(output: &Mutex<&TcpStream>, kind: u8, data: &[u8]) -> io::Result<()> {
    let length = u16::try_from(data.len()).map_err(io::Error::other)?;
    let frame = [&[kind][..], &length.to_be_bytes(), data].concat();
    output.lock().unwrap_or_else(PoisonError::into_inner).write_all(&frame)
}

fn read_frame(stream: &mut TcpStream) -> io::Result<(u8, Vec<u8>)> {
    let mut header = [0; 3];
    stream.read_exact(&mut header)?;
    let [kind, length @ ..] = header;
    let mut data = vec![0; u16::from_be_bytes(length).into()];
    stream.read_exact(&mut data)?;
    Ok((kind, data))
}
