//! The API's threads: one for the operator's listeners, and one for the ports for players.

mod connections;
mod http1;
mod http3;
mod limited_streams;

use std::{io, net};

use axum::Router;
use synced_transport::{
    RequestSender,
    cluster::Credentials,
    http::{HttpConnection, HttpSender},
    limits::TCP_ACCEPT_RETRY_INTERVAL,
    work::PortThread,
};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task, time,
};

use self::connections::Connections;
use crate::{
    caller::Caller, feed::Feed, limits, monitoring::Monitor, router::router, state::ApiState,
    token::Tokens,
};

/// What the API needs from its server.
#[derive(Debug)]
pub struct ApiConfig {
    /// The way to the server's thread.
    pub requests: RequestSender,
    /// The server's certificate, with which it forwards requests to other servers.
    pub credentials: Credentials,
    /// If `None`, only clients with a certificate are authorized.
    pub tokens: Option<Tokens>,
    /// The source of the metrics and the probes.
    pub monitor: Monitor,
    /// The source of the states and the events of rooms.
    pub feed: Feed,
    /// A port for plain HTTP.
    pub listener: Option<net::TcpListener>,
}

/// The running API. Dropping it stops its threads.
#[derive(Debug)]
pub struct ApiServer {
    _thread: PortThread,
}

impl ApiServer {
    /// Creates the channel through which a server's endpoints hand over their connections.
    #[must_use]
    pub fn channel() -> (HttpSender, mpsc::Receiver<HttpConnection>) {
        mpsc::channel(limits::CONNECTIONS_QUEUED_MAX)
    }

    /// Starts the threads.
    ///
    /// # Errors
    /// Fails if a thread or its runtime cannot be created.
    pub fn start(
        config: ApiConfig,
        handed_over: mpsc::Receiver<HttpConnection>,
    ) -> io::Result<Self> {
        let thread = PortThread::start("synced-api")?;
        let public_thread = PortThread::start("synced-public")?;
        {
            let _within = thread.enter();
            let register = |listener: net::TcpListener| {
                listener.set_nonblocking(true)?;
                TcpListener::from_std(listener)
            };
            let state = ApiState::new(
                config.requests,
                config.credentials,
                config.tokens,
                config.monitor,
                config.feed,
            );
            let listener = config.listener.map(register).transpose()?;
            tokio::spawn(accept(router(state), listener, handed_over, public_thread));
        }
        Ok(Self { _thread: thread })
    }
}

async fn accept(
    router: Router,
    listener: Option<TcpListener>,
    mut handed_over: mpsc::Receiver<HttpConnection>,
    public_thread: PortThread,
) {
    let (mut connections, mut public) = (Connections::new(), Connections::new());
    loop {
        tokio::select! {
            (stream, client) = accept_plain(listener.as_ref()) => {
                let caller = Caller::new(client, None);
                let served = http1::serve(Box::new(stream), router.clone(), caller.clone(), None);
                connections.spawn(caller, served);
            }
            Some(connection) = handed_over.recv() => {
                if let HttpConnection::Quic { certificate: Some(_), .. } = connection {
                    serve(connection, router.clone(), &mut connections);
                } else {
                    let _within = public_thread.enter();
                    serve(connection, router.clone(), &mut public);
                }
            }
        }
        // Lets a new connection show its token before a flood of others can displace it.
        task::yield_now().await;
    }
}

fn serve(connection: HttpConnection, router: Router, connections: &mut Connections) {
    match connection {
        HttpConnection::Quic {
            connection,
            client,
            certificate,
        } => {
            let caller = Caller::new(client, certificate).with_fingerprint_of(&connection);
            connections.spawn(caller.clone(), http3::serve(connection, router, caller));
        }
        HttpConnection::Tcp {
            stream,
            client,
            udp_port,
        } => {
            let caller = Caller::new(client, None);
            connections.spawn(
                caller.clone(),
                http1::serve(stream, router, caller, Some(udp_port)),
            );
        }
    }
}

/// Never returns if there is no listener.
async fn accept_plain(listener: Option<&TcpListener>) -> (TcpStream, net::IpAddr) {
    let Some(listener) = listener else {
        return std::future::pending().await;
    };
    loop {
        if let Ok((stream, client)) = listener.accept().await {
            let _ = stream.set_nodelay(true);
            return (stream, client.ip());
        }
        // The process has probably run out of file descriptors.
        time::sleep(TCP_ACCEPT_RETRY_INTERVAL).await;
    }
}
