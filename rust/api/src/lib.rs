//! The HTTP API for operators, and its client.
//!
//! ```text
//! plain HTTP on its own port --+-- token --------+
//! HTTPS, HTTP/3 on the game's -+                 +--> router --> this server's thread
//! HTTP/3 on the peer port ------- certificate ---+           +-> other servers' peer ports
//! ```
//!
//! The API runs on its own thread. Any server answers for its whole cluster: it forwards a request
//! to the leader, or asks all servers and merges their responses.
//!
//! The requests and most answers are the types of [`synced_server_core::requests`]. This crate adds
//! the answers that it merges, and tells clients the route of each request ([`Endpoint`]).

mod audit;
mod body;
mod caller;
mod client;
mod cluster;
mod dashboard;
mod endpoint;
mod error;
mod feed;
mod guard;
pub mod limits;
mod monitoring;
mod ogg_opus;
mod openapi;
mod proxy;
mod router;
mod routes;
mod serve;
mod state;
mod token;

pub use self::{
    audit::AUDIT_TARGET,
    client::{Client, ClientError},
    cluster::ServerFailure,
    endpoint::{Call, Endpoint, room_path},
    error::ErrorBody,
    feed::{Feed, FeedPublisher},
    monitoring::{Monitor, Sample},
    routes::{
        internal::{ApiTokens, GetTokens},
        players::{BanList, Kicked, ListBans, PlayerList, Unban},
        reports::ReportVoice,
        rooms::Closed,
        servers::DrainServer,
        stored_data::{Assign, IdentityAction, IdentityPage, RoomFailure, SearchIdentity},
        worlds::BackUp,
    },
    serve::{ApiConfig, ApiServer},
    token::{InvalidToken, Token, Tokens},
};
