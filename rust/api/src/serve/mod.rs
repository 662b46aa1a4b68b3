//! The API's thread, which serves the connections of all listeners.

mod connections;
mod http1;
mod http3;

use std::{io, net, thread};

use axum::Router;
use synced_transport::{
    RequestSender,
    cluster::Credentials,
    http::{HttpConnection, HttpSender},
    limits::TCP_ACCEPT_RETRY_INTERVAL,
};
use tokio::{
    net::{TcpListener, TcpStream},
    runtime,
    sync::{mpsc, oneshot},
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

/// The running API. Dropping it stops its thread.
#[derive(Debug)]
pub struct ApiServer {
    _stop: oneshot::Sender<()>,
}

impl ApiServer {
    /// Creates the channel through which a server's endpoints hand over their connections.
    #[must_use]
    pub fn channel() -> (HttpSender, mpsc::Receiver<HttpConnection>) {
        mpsc::channel(limits::CONNECTIONS_QUEUED_MAX)
    }

    /// Starts the thread.
    ///
    /// # Errors
    /// Fails if the thread or its runtime cannot be created.
    pub fn start(
        config: ApiConfig,
        handed_over: mpsc::Receiver<HttpConnection>,
    ) -> io::Result<Self> {
        let runtime = runtime::Builder::new_current_thread()
            .enable_all()
            .build()?;
        let (listener, router) = {
            let _within = runtime.enter();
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
            (config.listener.map(register).transpose()?, router(state))
        };
        let (stop, stopped) = oneshot::channel();
        let run = move || {
            runtime.spawn(accept(router, listener, handed_over));
            let _ = runtime.block_on(stopped);
            runtime.shutdown_background();
        };
        thread::Builder::new()
            .name("synced-api".to_owned())
            .spawn(run)?;
        Ok(Self { _stop: stop })
    }
}

async fn accept(
    router: Router,
    listener: Option<TcpListener>,
    mut handed_over: mpsc::Receiver<HttpConnection>,
) {
    let mut connections = Connections::default();
    loop {
        tokio::select! {
            (stream, client) = accept_plain(listener.as_ref()) => {
                let caller = Caller::new(client, None);
                let served = http1::serve(Box::new(stream), router.clone(), caller.clone(), None);
                connections.spawn(caller, served);
            }
            Some(connection) = handed_over.recv() => serve(
                connection,
                router.clone(),
                &mut connections,
            ),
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
