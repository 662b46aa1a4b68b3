//! A QUIC client that sends arbitrary bytes.

use std::{
    net::{Ipv4Addr, SocketAddr},
    path::Path,
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use quinn::{
    Connection, ConnectionError, Endpoint, RecvStream, SendStream, TransportConfig, VarInt,
    crypto::rustls::QuicClientConfig,
};
use rustls::{
    RootCertStore,
    pki_types::{CertificateDer, pem::PemObject},
};
use synced_harness::{Failure, Outcome};
use synced_protocol::{
    control::{self, FirstFrame},
    hlc::HlcTimestamp,
    link::CloseCode,
    message::{ClientMessage, Hello, Resume, ServerMessage, SignedToken, Welcome},
    room::RoomRequest,
};
use synced_transport::CERTIFICATE_FILE;
use tokio::time::timeout;

use crate::game::game;

const PROTOCOL_NAME: &[u8] = b"synced";
/// More than any timeout of the server.
const WAIT_TIME_MAX: Duration = Duration::from_secs(60);
/// The receive window of a stream.
const STREAM_WINDOW_BYTES: u32 = 64 * 1024;
const KEEP_ALIVE: Duration = Duration::from_millis(300);

/// A connection with one stream.
pub(crate) struct RawClient {
    pub(crate) connection: Connection,
    pub(crate) send: SendStream,
    /// Leaving this stream unread fills the server's buffers.
    pub(crate) receive: RecvStream,
    _endpoint: Endpoint,
}

/// The sending half of a connection whose stream another task reads.
pub(crate) struct Sender {
    pub(crate) connection: Connection,
    send: SendStream,
    _endpoint: Endpoint,
}

impl Sender {
    /// Sends a frame with its length prefix.
    pub(crate) async fn frame(&mut self, bytes: &[u8]) -> Outcome {
        let length = u32::try_from(bytes.len()).map_err(Failure::new)?;
        let frame = [&length.to_le_bytes(), bytes].concat();
        self.send.write_all(&frame).await.map_err(Failure::new)
    }
}

impl RawClient {
    /// Connects and opens the stream, but sends nothing. The server's certificate is in `identity`.
    pub(crate) async fn connect(address: SocketAddr, identity: &Path) -> Outcome<Self> {
        Self::connect_from(Ipv4Addr::LOCALHOST, address, identity).await
    }

    /// Like [`connect`](Self::connect), from another local IP address.
    pub(crate) async fn connect_from(
        from: Ipv4Addr,
        address: SocketAddr,
        identity: &Path,
    ) -> Outcome<Self> {
        let endpoint = Endpoint::client((from, 0).into()).map_err(Failure::of("a socket"))?;
        let connecting = endpoint
            .connect_with(config(identity)?, address, &address.ip().to_string())
            .map_err(Failure::new)?;
        let connection = connecting.await.map_err(Failure::new)?;
        let (send, receive) = connection.open_bi().await.map_err(Failure::new)?;
        Ok(Self {
            connection,
            send,
            receive,
            _endpoint: endpoint,
        })
    }

    /// Connects and joins under a name.
    pub(crate) async fn join(address: SocketAddr, identity: &Path, name: &str) -> Outcome<Self> {
        Ok(Self::welcomed(address, identity, name).await?.0)
    }

    /// Like [`join`](Self::join), and also returns the server's `Welcome`.
    pub(crate) async fn welcomed(
        address: SocketAddr,
        identity: &Path,
        name: &str,
    ) -> Outcome<(Self, Welcome)> {
        let raw = Self::connect(address, identity).await?;
        match raw.say_hello(name).await? {
            (raw, ServerMessage::Welcome(welcome)) => Ok((raw, welcome)),
            (_, other) => Err(Failure::new(format!("not welcomed: {other:?}"))),
        }
    }

    /// Sends a `Hello` and returns the response.
    pub(crate) async fn say_hello(mut self, name: &str) -> Outcome<(Self, ServerMessage)> {
        let frame = control::encode_first(&hello(name, None)).map_err(Failure::new)?;
        self.frame(&frame).await?;
        let mut length = [0; 4];
        self.read(&mut length).await?;
        let mut frame = vec![0; u32::from_le_bytes(length) as usize];
        self.read(&mut frame).await?;
        match control::decode_first(&frame).map_err(Failure::new)? {
            FirstFrame::SameVersion(message) => Ok((self, message)),
            other @ FirstFrame::OtherVersion(_) => Err(Failure::new(format!("{other:?}"))),
        }
    }

    async fn read(&mut self, bytes: &mut [u8]) -> Outcome {
        self.receive.read_exact(bytes).await.map_err(Failure::new)
    }

    /// Keeps only the sending half. Incoming data is read and discarded, so that no buffer fills
    /// up.
    pub(crate) fn into_sender(self) -> Sender {
        let Self {
            connection,
            send,
            mut receive,
            _endpoint,
        } = self;
        tokio::spawn(async move {
            while let Ok(Some(_)) = receive.read_chunk(usize::MAX, true).await {}
        });
        Sender {
            connection,
            send,
            _endpoint,
        }
    }

    /// Sends raw bytes on the stream.
    pub(crate) async fn write(&mut self, bytes: &[u8]) -> Outcome {
        self.send.write_all(bytes).await.map_err(Failure::new)
    }

    /// Sends a frame with its length prefix.
    pub(crate) async fn frame(&mut self, bytes: &[u8]) -> Outcome {
        let length = u32::try_from(bytes.len()).map_err(Failure::new)?;
        self.write(&length.to_le_bytes()).await?;
        self.write(bytes).await
    }

    /// Sends a datagram, and ignores errors.
    pub(crate) fn datagram(&self, bytes: impl Into<Bytes>) {
        let _ = self.connection.send_datagram(bytes.into());
    }

    /// Waits for the close, and returns its code.
    pub(crate) async fn close_code(&self) -> Outcome<CloseCode> {
        close_code_if_received(&self.connection)
            .await?
            .ok_or_else(|| Failure::new("the server gave no reason"))
    }
}

/// Waits for the close, and returns its code. Returns `None` if the close frame was lost, because
/// it is not retransmitted.
pub(crate) async fn close_code_if_received(connection: &Connection) -> Outcome<Option<CloseCode>> {
    let closed = timeout(WAIT_TIME_MAX, connection.closed()).await;
    match closed.map_err(|_| Failure::new("the server never closed the connection"))? {
        ConnectionError::ApplicationClosed(close) => {
            let code = u32::try_from(close.error_code.into_inner()).map_err(Failure::new)?;
            Ok(Some(CloseCode::from_code(code)))
        }
        ConnectionError::Reset => Ok(None),
        other => Err(Failure::new(other)),
    }
}

/// The `Hello` of a new player, or of one that resumes its session.
pub(crate) fn hello(name: &str, resume: Option<Resume>) -> ClientMessage {
    ClientMessage::Hello(Hello {
        game: game(),
        player_name: name.to_owned(),
        key: crate::key_of(name),
        resume,
        token: SignedToken::default(),
        device: None,
        seen: HlcTimestamp::ZERO,
        room: RoomRequest::Default,
        observers: Default::default(),
        has_world: false,
    })
}

pub(crate) fn config(identity: &Path) -> Outcome<quinn::ClientConfig> {
    let certificate =
        CertificateDer::from_pem_file(identity.join(CERTIFICATE_FILE)).map_err(Failure::new)?;
    let mut roots = RootCertStore::empty();
    roots.add(certificate).map_err(Failure::new)?;
    let provider = Arc::new(rustls::crypto::ring::default_provider());
    let mut tls = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(Failure::new)?
        .with_root_certificates(roots)
        .with_no_client_auth();
    tls.alpn_protocols = vec![PROTOCOL_NAME.to_vec()];
    let mut transport = TransportConfig::default();
    transport
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW_BYTES))
        .max_concurrent_bidi_streams(VarInt::from_u32(0))
        .keep_alive_interval(Some(KEEP_ALIVE));
    let mut config = quinn::ClientConfig::new(Arc::new(
        QuicClientConfig::try_from(tls).map_err(Failure::new)?,
    ));
    config.transport_config(Arc::new(transport));
    Ok(config)
}
