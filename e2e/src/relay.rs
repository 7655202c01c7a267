//! Forwards TCP connections from the lab's control address to one external API server. A lab has no
//! other outside connection.
//!
//! The process listens in the lab's network namespace, where it starts. It connects from the
//! machine's network namespace, which the supervisor passes as an open file.

use std::net::{SocketAddr, TcpListener as StdListener};
use std::os::fd::{FromRawFd, OwnedFd, RawFd};

use anyhow::{Context, Result};
use nix::sched::{CloneFlags, setns};
use tokio::io::copy_bidirectional;
use tokio::net::{TcpListener, TcpStream};

use crate::supervisor::OUTSIDE_VARIABLE;

/// Forwards connections from `listen` to `to` until the process is killed.
pub fn serve(listen: SocketAddr, to: SocketAddr) -> Result<()> {
    let listener =
        StdListener::bind(listen).with_context(|| format!("cannot listen on {listen}"))?;
    setns(outside()?, CloneFlags::CLONE_NEWNET).context("cannot enter the machine's network")?;
    forward_all(listener, to)
}

/// Forwards every connection of `listener` to `to` in the calling thread's network namespace.
pub fn forward_all(listener: StdListener, to: SocketAddr) -> Result<()> {
    listener.set_nonblocking(true)?;
    // Use a single thread, because `setns` only affects the calling thread.
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(async {
        let listener = TcpListener::from_std(listener)?;
        loop {
            let (inside, _) = listener.accept().await.context("cannot accept a connection")?;
            tokio::spawn(async move {
                if let Err(error) = forward(inside, to).await {
                    eprintln!("a connection to {to} ended: {error}");
                }
            });
        }
    })
}

async fn forward(mut inside: TcpStream, to: SocketAddr) -> std::io::Result<()> {
    let mut outside = TcpStream::connect(to).await?;
    copy_bidirectional(&mut inside, &mut outside).await.map(|_| ())
}

fn outside() -> Result<OwnedFd> {
    let number = std::env::var(OUTSIDE_VARIABLE)
        .context("the relay must be started by the lab's supervisor")?;
    let number: RawFd =
        number.parse().context("the supervisor passed an invalid file descriptor number")?;
    // SAFETY: the supervisor opened it for this process alone, and this is the only use of it.
    Ok(unsafe { OwnedFd::from_raw_fd(number) })
}
