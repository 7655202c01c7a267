//! Passes the connections to `listenAddress` on to the API server.
//!
//! The API server listens either on all addresses or on one. That one has to be the loopback address,
//! so that the server and its commands also work while the node's network is broken.

use std::net::{Ipv4Addr, SocketAddr};
use std::time::Duration;

use anyhow::{Context as _, Result};
use tokio::io::{self, copy};
use tokio::net::{TcpListener, TcpStream};

use crate::installation::{self, CONFIG};

pub const UNIT: &str = "pvecm-server-forward.service";

/// Returns at once if the server listens on all addresses.
pub fn run() -> Result<()> {
    let config = installation::config()?;
    let Some(address) = config.listen_address else { return Ok(()) };
    let outside = SocketAddr::new(address, config.port.get());
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let listener = runtime.block_on(TcpListener::bind(outside)).with_context(|| {
        format!("cannot listen on {outside}; check `listenAddress` in {CONFIG}, and run `systemctl restart pvecm-server`")
    })?;
    runtime.block_on(serve(listener, (Ipv4Addr::LOCALHOST, outside.port()).into()))
}

async fn serve(listener: TcpListener, target: SocketAddr) -> ! {
    loop {
        match listener.accept().await {
            // Errors are not logged, because any stranger can cause them.
            Ok((client, _)) => drop(tokio::spawn(relay(client, target))),
            // File descriptors become free when other connections end.
            Err(_) => tokio::time::sleep(Duration::from_millis(100)).await,
        }
    }
}

/// Ends when either side closes, because a host that has crashed never closes its side.
async fn relay(mut client: TcpStream, target: SocketAddr) -> io::Result<u64> {
    let mut server = TcpStream::connect(target).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.split();
    let (mut from_server, mut to_server) = server.split();
    tokio::select! {
        sent = copy(&mut from_client, &mut to_server) => sent,
        received = copy(&mut from_server, &mut to_client) => received,
    }
}

#[cfg(test)]
mod tests {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    use super::*;

    #[tokio::test]
    async fn bytes_pass_in_both_directions_until_the_server_closes() {
        let listen = || TcpListener::bind((Ipv4Addr::LOCALHOST, 0));
        let outside = listen().await.unwrap();
        let inside = listen().await.unwrap();
        let mut client = TcpStream::connect(outside.local_addr().unwrap()).await.unwrap();
        tokio::spawn(serve(outside, inside.local_addr().unwrap()));
        let exchange = async {
            client.write_u8(7).await.unwrap();
            let (mut server, _) = inside.accept().await.unwrap();
            assert_eq!(server.read_u8().await.unwrap(), 7);
            server.write_all(b"answer").await.unwrap();
            drop(server);
            let mut received = Vec::new();
            client.read_to_end(&mut received).await.unwrap();
            assert_eq!(received, b"answer");
        };
        tokio::time::timeout(Duration::from_secs(30), exchange).await.unwrap();
    }
}
