//! The session that a peer has been asked to start.

use std::net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr};

use godot::{global::Error, prelude::*};
use synced_transport::{ServerAddress, is_port_taken};

use crate::{
    classes::{context, optional::OptionalDictionary, session::SyncedSession},
    session::network::HOSTED_PLAYERS_MAX,
    state::{SessionState, Wish},
};

/// The result of a method, and the message to print.
pub(super) type Fault = (Error, String);

#[derive(Debug, Clone)]
enum Target {
    Listen(SocketAddr),
    Url(GString),
    Room(GString, Wish),
}

/// The arguments of a start. They are kept, because the previous session may still be ending.
#[derive(Debug, Clone)]
pub(super) struct Request {
    target: Target,
    options: VarDictionary,
}

impl Request {
    pub(super) fn server(
        ip: Option<IpAddr>,
        port: i64,
        max_clients: i64,
        mut options: VarDictionary,
    ) -> Result<Self, Fault> {
        let listen = SocketAddr::new(ip.unwrap_or(Ipv6Addr::UNSPECIFIED.into()), to_port(port)?);
        if max_clients < 1 {
            return Err(invalid("max_clients must be at least 1"));
        }
        let players_max = max_clients.min(HOSTED_PLAYERS_MAX.cast_signed() - 1) + 1;
        options.set("address", &listen.ip().to_string().to_variant());
        options.set("port", &port.to_variant());
        options.set("players_max", &players_max.to_variant());
        let target = Target::Listen(listen);
        Ok(Self { target, options })
    }

    pub(super) fn client(
        address: &str,
        port: i64,
        mut options: VarDictionary,
    ) -> Result<Self, Fault> {
        let (address, port) = (address.trim(), to_port(port)?);
        let url = match address.parse::<IpAddr>() {
            Ok(ip) => format!("synced://{}", SocketAddr::new(ip.to_canonical(), port)),
            Err(_) if address.contains("://") => address.to_owned(),
            Err(_) => format!("synced://{address}:{port}"),
        };
        if let Err(fault) = url.parse::<ServerAddress>() {
            return Err((Error::ERR_CANT_RESOLVE, format!("\"{url}\": {fault}")));
        }
        // The menus of ENet's games have no field for a fingerprint.
        if !options.contains_key("allow_unverified") {
            options.set("allow_unverified", true);
        }
        let target = Target::Url(GString::from(&url));
        Ok(Self { target, options })
    }

    pub(super) fn room(name: GString, mut options: VarDictionary) -> Result<Self, Fault> {
        let wish = match options
            .remove("server")
            .map(|server| server.try_to::<bool>())
        {
            None => Wish::Either,
            Some(Ok(true)) => Wish::Server,
            Some(Ok(false)) => Wish::Guest,
            Some(Err(_)) => return Err(invalid("option \"server\" must be a bool")),
        };
        let target = Target::Room(name, wish);
        Ok(Self { target, options })
    }

    pub(super) const fn wish(&self) -> Wish {
        match self.target {
            Target::Listen(_) => Wish::Server,
            Target::Url(_) => Wish::Guest,
            Target::Room(_, wish) => wish,
        }
    }

    /// Whether the port will still be in use after the running session. Games expect to learn that
    /// at once, and to keep the peer that they have.
    pub(super) fn is_port_taken(&self, state: &mut SessionState) -> bool {
        let (Target::Listen(listen), false) = (&self.target, state.connection.is_offline()) else {
            return false;
        };
        let hosted = state
            .connection
            .threads()
            .filter(|threads| threads.is_hosting());
        let own = hosted.and_then(|threads| threads.invite().hosts().first());
        if own.is_some_and(|own| own.port() == listen.port()) {
            return state.peer().ends_session();
        }
        let ip = Some(listen.ip()).filter(|ip| !ip.is_unspecified());
        is_port_taken((ip.unwrap_or(Ipv4Addr::UNSPECIFIED.into()), listen.port()).into())
    }

    /// Starts the session, which prints its own errors. May run scripts.
    pub(super) fn start(self) -> Error {
        let (session, options) = (SyncedSession::singleton(), OptionalDictionary(self.options));
        match self.target {
            Target::Listen(_) => match SyncedSession::host(session, options) {
                Error::ERR_ALREADY_IN_USE => Error::ERR_CANT_CREATE,
                error => error,
            },
            Target::Url(url) => SyncedSession::connect_to_server(session, url, options),
            Target::Room(name, _) => {
                SyncedSession::join_or_create_room(session, name, options);
                if context::session().with(|state| state.connection.is_offline()) {
                    Error::ERR_INVALID_PARAMETER
                } else {
                    Error::OK
                }
            }
        }
    }
}

fn to_port(port: i64) -> Result<u16, Fault> {
    u16::try_from(port).map_err(|_| invalid("the port must be from 0 to 65535"))
}

fn invalid(message: &str) -> Fault {
    (Error::ERR_INVALID_PARAMETER, message.to_owned())
}
