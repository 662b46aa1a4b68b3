//! A QUIC client that sends arbitrary bytes.

use std::{
    net::{Ipv4Addr, SocketAddr, UdpSocket},
    path::Path,
    sync::Arc,
    time::Duration,
};

use quinn::{
    ClientConfig, Connecting, Connection, ConnectionError, Endpoint, RecvStream, SendStream,
    TransportConfig, VarInt, crypto::rustls::QuicClientConfig,
};
use rustls::{
    RootCertStore,
    client::Resumption,
    pki_types::{CertificateDer, pem::PemObject},
};
use synced_protocol::{
    control::{self, FirstFrame},
    link::CloseCode,
    message::{ClientMessage, Hello, ServerMessage},
};
use tokio::{
    runtime::{Builder, Runtime},
    task::JoinSet,
};

use super::ending::Ending;
use crate::{Failure, Outcome};

const PROTOCOL_NAME: &[u8] = b"synced";
/// The receive window of a stream.
const STREAM_WINDOW_BYTES: u32 = 64 * 1024;
const KEEP_ALIVE: Duration = Duration::from_millis(300);

/// Opens connections from one local IP address to one server.
#[derive(Clone)]
pub(super) struct Dialer {
    from: Ipv4Addr,
    server: SocketAddr,
    config: ClientConfig,
}

impl Dialer {
    pub(super) fn new(from: Ipv4Addr, server: SocketAddr, certificate: &Path) -> Outcome<Self> {
        Ok(Self {
            from,
            server,
            config: config(certificate)?,
        })
    }

    pub(super) const fn address(&self) -> Ipv4Addr {
        self.from
    }

    /// A plain socket that sends to the server's port.
    pub(super) fn socket(&self) -> Outcome<UdpSocket> {
        let socket = UdpSocket::bind((self.from, 0)).map_err(Failure::of("a socket"))?;
        (socket.connect(self.server)).map_err(Failure::of(self.server))?;
        Ok(socket)
    }

    /// Starts a handshake, whose first packet leaves when the task next yields.
    pub(super) fn begin_handshake(&self) -> Outcome<Connecting> {
        let endpoint = Endpoint::client((self.from, 0).into()).map_err(Failure::of("a socket"))?;
        let name = self.server.ip().to_string();
        (endpoint.connect_with(self.config.clone(), self.server, &name)).map_err(Failure::new)
    }

    pub(super) async fn connect(&self) -> Outcome<RawClient> {
        let connection = self.begin_handshake()?.await.map_err(Failure::new)?;
        let (send, receive) = connection.open_bi().await.map_err(Failure::new)?;
        Ok(RawClient {
            connection,
            send,
            unread: Some(receive),
            reader: JoinSet::new(),
        })
    }
}

/// A connection with one stream. Its methods fail if the connection has ended.
pub struct RawClient {
    connection: Connection,
    send: SendStream,
    /// Leaving this stream unread fills the server's buffers.
    unread: Option<RecvStream>,
    /// The task ends on drop, so that it does not keep the connection open.
    reader: JoinSet<()>,
}

impl RawClient {
    /// Sends bytes on the stream, without framing.
    pub async fn write(&mut self, bytes: &[u8]) -> Outcome {
        self.send.write_all(bytes).await.map_err(Failure::new)
    }

    /// Sends a frame with its length prefix.
    pub async fn frame(&mut self, bytes: &[u8]) -> Outcome {
        let length = u32::try_from(bytes.len()).map_err(Failure::new)?;
        self.write(&[&length.to_le_bytes(), bytes].concat()).await
    }

    /// Sends the first message of the connection, which includes the protocol version.
    pub async fn send_first(&mut self, message: &ClientMessage) -> Outcome {
        let frame = control::encode_first(message).map_err(Failure::new)?;
        self.frame(&frame).await
    }

    /// Sends any later message.
    pub async fn send(&mut self, message: &ClientMessage) -> Outcome {
        let frame = control::encode(message).map_err(Failure::new)?;
        self.frame(&frame).await
    }

    /// Sends a hello as the first message, and returns the response.
    pub async fn say_hello(&mut self, hello: Hello) -> Outcome<ServerMessage> {
        self.open_with(&ClientMessage::Hello(hello)).await
    }

    /// Sends any first message, and returns the response.
    pub(super) async fn open_with(&mut self, message: &ClientMessage) -> Outcome<ServerMessage> {
        self.send_first(message).await?;
        let unread = self.unread.as_mut();
        let stream = unread.ok_or_else(|| Failure::new("the hello was already answered"))?;
        match control::decode_first(&read_frame(stream).await?).map_err(Failure::new)? {
            FirstFrame::Compatible(message) => Ok(message),
            other @ FirstFrame::Incompatible(_) => Err(Failure::new(format_args!("{other:?}"))),
        }
    }

    /// Reads one frame per `pause` in the background, so that the server sees some progress.
    pub(super) fn read_slowly(&mut self, pause: Duration) {
        if let Some(mut stream) = self.unread.take() {
            self.reader.spawn(async move {
                while read_frame(&mut stream).await.is_ok() {
                    tokio::time::sleep(pause).await;
                }
            });
        }
    }

    /// Reads the rest of the stream in the background, so that no buffer fills up.
    pub fn listen(&mut self, mut on_frame: impl FnMut(Vec<u8>) + Send + 'static) {
        if let Some(mut stream) = self.unread.take() {
            self.reader.spawn(async move {
                while let Ok(frame) = read_frame(&mut stream).await {
                    on_frame(frame);
                }
            });
        }
    }

    /// Sends a datagram.
    pub fn datagram(&self, bytes: &[u8]) -> Outcome {
        (self.connection.send_datagram(bytes.to_vec().into())).map_err(Failure::new)
    }

    /// Waits for the next datagram.
    pub(super) async fn next_datagram(&self) -> Outcome<Vec<u8>> {
        self.connection
            .read_datagram()
            .await
            .map(Vec::from)
            .map_err(Failure::new)
    }

    /// Ends the stream, but keeps the connection.
    pub fn finish(&mut self) -> Outcome {
        self.send.finish().map_err(Failure::new)
    }

    /// Waits for the server to close the connection. Fails if it ends without a close code.
    pub async fn ending(&self) -> Outcome<Ending> {
        match self.connection.closed().await {
            ConnectionError::ApplicationClosed(close) => {
                let code = u32::try_from(close.error_code.into_inner()).map_err(Failure::new)?;
                Ok(Ending::CutOff(CloseCode::from_code(code)))
            }
            other => Err(Failure::new(other)),
        }
    }

    /// Like [`ending`](Self::ending), but assumes `code` if the close frame was lost, which happens
    /// under load because it is not retransmitted. The server's statistics then show the real code.
    pub async fn ending_or(&self, code: CloseCode) -> Outcome<Ending> {
        match self.connection.closed().await {
            ConnectionError::Reset => Ok(Ending::CutOff(code)),
            _ => self.ending().await,
        }
    }
}

/// A runtime that runs only while its owner blocks on it.
pub(super) fn runtime() -> Outcome<Runtime> {
    let runtime = Builder::new_current_thread().enable_all().build();
    runtime.map_err(Failure::of("a runtime"))
}

async fn read_frame(stream: &mut RecvStream) -> Outcome<Vec<u8>> {
    let mut length = [0; 4];
    stream.read_exact(&mut length).await.map_err(Failure::new)?;
    let mut frame = vec![0; u32::from_le_bytes(length) as usize];
    stream.read_exact(&mut frame).await.map_err(Failure::new)?;
    Ok(frame)
}

fn config(certificate: &Path) -> Outcome<ClientConfig> {
    let certificate = CertificateDer::from_pem_file(certificate)
        .map_err(|error| Failure::new(format_args!("{}: {error}", certificate.display())))?;
    let mut roots = RootCertStore::empty();
    roots.add(certificate).map_err(Failure::new)?;
    let provider = synced_transport::crypto_provider();
    let mut tls = rustls::ClientConfig::builder_with_provider(provider)
        .with_protocol_versions(&[&rustls::version::TLS13])
        .map_err(Failure::new)?
        .with_root_certificates(roots)
        .with_no_client_auth();
    tls.alpn_protocols = vec![PROTOCOL_NAME.to_vec()];
    // A full handshake costs the server more.
    tls.resumption = Resumption::disabled();
    let mut transport = TransportConfig::default();
    transport
        .stream_receive_window(VarInt::from_u32(STREAM_WINDOW_BYTES))
        .max_concurrent_bidi_streams(VarInt::from_u32(0))
        .keep_alive_interval(Some(KEEP_ALIVE));
    let tls = QuicClientConfig::try_from(tls).map_err(Failure::new)?;
    let mut config = ClientConfig::new(Arc::new(tls));
    config.transport_config(Arc::new(transport));
    Ok(config)
}
