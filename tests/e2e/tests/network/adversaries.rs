//! Misbehaving clients are disconnected with a reason, while players on the same server notice
//! nothing.

use std::{
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    path::PathBuf,
    thread,
    time::Duration,
};

use bytes::Bytes;
use quinn::{Connecting, Endpoint};
use serde_json::Value as Json;
use synced_harness::{Failure, Outcome, folder, server::SyncedServer};
use synced_protocol::{
    control,
    id::{ClientSeq, NodeId, PropertyId, mix},
    limits::MAX_FRAME_BYTES,
    link::CloseCode,
    live::{Loss, encode_ping},
    message::{ClientMessage, Resume},
    mutation::Mutation,
    time::Micros,
    value::Value,
};
use tokio::{runtime::Builder, task::yield_now};

use crate::{
    game::{assert_undisturbed, server, start_bystanders},
    raw::{RawClient, close_code_if_received, config, hello},
};

const HANDSHAKE_TIMEOUT_MSEC: u32 = 1_000;
const JUNK_DATAGRAMS: usize = 5_000;
/// The number of messages in a flood, which exceeds every rate limit.
const FLOOD: u64 = 200_000;
/// The delay before a player reconnects, during which other players write.
const MEANWHILE: Duration = Duration::from_millis(500);
const HELLOS: usize = 190;
const DAMAGED: u64 = 30;
const HANDSHAKES: usize = 300;

#[tokio::test]
async fn misbehaving_clients_are_disconnected_and_players_notice_nothing() -> Outcome {
    let folder = folder::fresh("adversaries")?;
    let options = server().set("handshake_timeout_ms", HANDSHAKE_TIMEOUT_MSEC);
    let mut server = SyncedServer::start(&folder, &options)?;
    let adversary = Adversary {
        address: server.address(),
        identity: folder.join("server"),
    };
    let bystanders = start_bystanders(&server)?;

    throw_junk_at_the_port(adversary.address)?;
    assert_eq!(adversary.says_nothing().await?, CloseCode::HandshakeTimeout);
    assert_eq!(
        adversary.speaks_another_protocol().await?,
        CloseCode::Malformed
    );
    assert_eq!(
        adversary.claims_an_oversize_frame().await?,
        CloseCode::Malformed
    );
    assert_eq!(
        adversary.breaks_off_within_a_frame().await?,
        CloseCode::Malformed
    );
    assert_eq!(
        adversary.joins_and_sends_junk_frames().await?,
        CloseCode::Malformed
    );
    assert_eq!(
        adversary.joins_and_sends_junk_datagrams().await?,
        CloseCode::Malformed
    );
    assert_eq!(
        adversary.floods_with_proposals().await?,
        CloseCode::Flooding
    );
    assert_eq!(
        adversary.floods_with_datagrams().await?,
        CloseCode::Flooding
    );
    assert_eq!(adversary.repeats_its_hello().await?, CloseCode::Flooding);
    adversary.sends_damaged_messages().await?;
    adversary.abandons_handshakes()?;
    assert_eq!(adversary.never_reads().await?, CloseCode::TooSlow);
    adversary.vanishes_within_a_frame()?;
    server.wait_for_log("the connection timed out")?;

    assert_undisturbed(bystanders)?;
    let stats = server.stop_with_stats()?;
    assert_cut_offs(&stats);
    Ok(())
}

/// A client that misbehaves in many ways, and the server that it attacks.
struct Adversary {
    address: SocketAddr,
    identity: PathBuf,
}

impl Adversary {
    async fn connect(&self) -> Outcome<RawClient> {
        RawClient::connect(self.address, &self.identity).await
    }

    async fn join(&self, name: &str) -> Outcome<RawClient> {
        RawClient::join(self.address, &self.identity, name).await
    }

    async fn says_nothing(&self) -> Outcome<CloseCode> {
        self.connect().await?.close_code().await
    }

    async fn speaks_another_protocol(&self) -> Outcome<CloseCode> {
        let mut raw = self.connect().await?;
        raw.write(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
            .await?;
        raw.close_code().await
    }

    async fn claims_an_oversize_frame(&self) -> Outcome<CloseCode> {
        let mut raw = self.join("Oversize").await?;
        let length = u32::try_from(MAX_FRAME_BYTES + 1).map_err(Failure::new)?;
        raw.write(&length.to_le_bytes()).await?;
        raw.close_code().await
    }

    async fn breaks_off_within_a_frame(&self) -> Outcome<CloseCode> {
        let mut raw = self.join("Truncated").await?;
        raw.write(&100_u32.to_le_bytes()).await?;
        raw.write(&[1; 50]).await?;
        raw.send.finish().map_err(Failure::new)?;
        raw.close_code().await
    }

    async fn joins_and_sends_junk_frames(&self) -> Outcome<CloseCode> {
        let mut raw = self.join("Junk").await?;
        raw.frame(&junk(1, 300)).await?;
        raw.close_code().await
    }

    async fn joins_and_sends_junk_datagrams(&self) -> Outcome<CloseCode> {
        let raw = self.join("Junk datagrams").await?;
        for seed in 0..100 {
            raw.datagram(junk(seed, 200));
        }
        raw.close_code().await
    }

    async fn floods_with_proposals(&self) -> Outcome<CloseCode> {
        let mut raw = self.join("Flood").await?.into_sender();
        for seq in 1..FLOOD {
            let node = NodeId::derived(NodeId::ROOT, "Nothing");
            let proposal = ClientMessage::Propose {
                seq: ClientSeq(seq),
                transaction: Mutation::Despawn { node }.into(),
            };
            let frame = control::encode(&proposal).map_err(Failure::new)?;
            if raw.frame(&frame).await.is_err() {
                break;
            }
            yield_now().await;
        }
        Ok(close_code_if_received(&raw.connection)
            .await?
            .unwrap_or(CloseCode::Flooding))
    }

    async fn floods_with_datagrams(&self) -> Outcome<CloseCode> {
        let raw = self.join("Datagram flood").await?.into_sender();
        let datagram = Bytes::copy_from_slice(&encode_ping(Micros(1), Loss::NONE));
        for number in 0..FLOOD {
            let _ = raw.connection.send_datagram(datagram.clone());
            if number.is_multiple_of(100) {
                tokio::time::sleep(Duration::from_millis(1)).await;
            }
            if raw.connection.close_reason().is_some() {
                break;
            }
        }
        Ok(close_code_if_received(&raw.connection)
            .await?
            .unwrap_or(CloseCode::Flooding))
    }

    /// Repeats a `Hello` that requests every commit since the player joined.
    async fn repeats_its_hello(&self) -> Outcome<CloseCode> {
        let (raw, welcome) = RawClient::welcomed(self.address, &self.identity, "Returning").await?;
        tokio::time::sleep(MEANWHILE).await;
        drop(raw);
        let resume = Resume {
            token: welcome.token,
            cursor: welcome.log_index,
        };
        let mut raw = self.connect().await?;
        let first =
            control::encode_first(&ClientMessage::Watch { room: None }).map_err(Failure::new)?;
        raw.frame(&first).await?;
        let again = control::encode(&hello("Returning", Some(resume))).map_err(Failure::new)?;
        for _ in 0..HELLOS {
            if raw.frame(&again).await.is_err() {
                break;
            }
        }
        Ok(close_code_if_received(&raw.connection)
            .await?
            .unwrap_or(CloseCode::Flooding))
    }

    /// Sends valid messages with one byte changed. Some can still be decoded, so the server need
    /// not close the connection.
    async fn sends_damaged_messages(&self) -> Outcome {
        for seed in 0..DAMAGED {
            let mut raw = self.join(&format!("Damaged {seed}")).await?;
            for number in 0..DAMAGED {
                let node = NodeId::derived(NodeId::ROOT, "Nothing");
                let set = Mutation::SetProperties {
                    node,
                    properties: vec![(PropertyId(0), Value::String("a value".to_owned()))],
                };
                let proposal = ClientMessage::Propose {
                    seq: ClientSeq(number + 1),
                    transaction: set.into(),
                };
                let mut frame = control::encode(&proposal).map_err(Failure::new)?.to_vec();
                let random = mix(seed << 32 | number);
                let index = random as usize % frame.len();
                frame[index] ^= (random >> 32) as u8;
                if raw.frame(&frame).await.is_err() {
                    break;
                }
            }
        }
        Ok(())
    }

    /// Starts handshakes and abandons them, by stopping the runtime after the first packet.
    fn abandons_handshakes(&self) -> Outcome {
        let abandon = || {
            for _ in 0..HANDSHAKES {
                let runtime = Builder::new_current_thread()
                    .enable_all()
                    .build()
                    .map_err(Failure::new)?;
                let connection = runtime.block_on(self.begin_handshake())?;
                runtime.shutdown_background();
                drop(connection);
            }
            Ok(())
        };
        let ended = thread::scope(|scope| scope.spawn(abandon).join());
        ended.map_err(|_| Failure::new("an adversary panicked"))?
    }

    async fn begin_handshake(&self) -> Outcome<(Endpoint, Connecting)> {
        let endpoint = Endpoint::client((Ipv4Addr::LOCALHOST, 0).into()).map_err(Failure::new)?;
        let connecting = endpoint.connect_with(config(&self.identity)?, self.address, "localhost");
        yield_now().await;
        Ok((endpoint, connecting.map_err(Failure::new)?))
    }

    /// Joins and never reads, so that the other players' writes fill every buffer for this client.
    async fn never_reads(&self) -> Outcome<CloseCode> {
        self.join("Deaf").await?.close_code().await
    }

    async fn write_half_a_frame(&self) -> Outcome<RawClient> {
        let mut raw = self.join("Vanished").await?;
        raw.write(&100_u32.to_le_bytes()).await?;
        raw.write(&[1; 50]).await?;
        Ok(raw)
    }

    /// Vanishes in the middle of a frame. The client's runtime is stopped, so it does not even
    /// close the connection.
    fn vanishes_within_a_frame(self) -> Outcome {
        let vanish = move || {
            let runtime = Builder::new_current_thread()
                .enable_all()
                .build()
                .map_err(Failure::new)?;
            let raw = runtime.block_on(self.write_half_a_frame())?;
            runtime.shutdown_background();
            drop(raw);
            Ok(())
        };
        thread::spawn(vanish)
            .join()
            .map_err(|_| Failure::new("an adversary panicked"))?
    }
}

/// Sends random datagrams, half of them with the header of a QUIC Initial packet.
fn throw_junk_at_the_port(address: SocketAddr) -> Outcome {
    let socket = UdpSocket::bind("127.0.0.1:0").map_err(Failure::of("a socket"))?;
    for seed in 0..JUNK_DATAGRAMS {
        let mut bytes = junk(seed as u64, 1 + seed % 1_400);
        if seed.is_multiple_of(2) && bytes.len() > 5 {
            bytes[..5].copy_from_slice(&[0xc3, 0, 0, 0, 1]);
        }
        // Sending fails if the socket buffer is full.
        let _ = socket.send_to(&bytes, address);
    }
    Ok(())
}

fn junk(seed: u64, length: usize) -> Vec<u8> {
    (0..length as u64)
        .map(|index| mix(seed << 32 | index) as u8)
        .collect()
}

/// Checks the server's statistics.
fn assert_cut_offs(stats: &Json) {
    let cut_offs = &stats["server"]["cut_offs"];
    // The transport itself closes connections with broken framing. These counters come from
    // `server_core`.
    for (reason, count) in [
        ("malformed", 2),
        ("flooding", 3),
        ("too_slow", 1),
        ("handshake_timeout", 1),
    ] {
        assert_eq!(cut_offs[reason], count, "{reason} in {cut_offs}");
    }
}
