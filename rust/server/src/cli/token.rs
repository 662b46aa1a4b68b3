//! The flags of `synced token`.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use synced_protocol::limits::{MAX_NAME_BYTES, MAX_ROLE_BYTES, MAX_ROOM_NAME_BYTES};

use super::admin::TargetDirectory;
use crate::{
    config::values::{HumanDuration, Text},
    exit,
};

#[derive(Debug, Subcommand)]
pub(crate) enum TokenCommand {
    /// Sign a player token, to test a server that requires tokens.
    ///
    /// Prints a token for the "token" option of SyncedSession.connect_to_server(). The first run
    /// generates a key pair, and `synced serve --tokens FOLDER/public.pem` accepts its tokens. In
    /// production, your login service should sign the tokens.
    #[command(after_help = exit::HELP)]
    Player(PlayerToken),
    /// Print the token for the HTTP API and the dashboard of a running server or cluster.
    #[command(after_help = exit::HELP)]
    Api(ApiToken),
}

#[derive(Debug, Args)]
pub(crate) struct PlayerToken {
    /// The player's account, and the name that other players see
    #[arg(long, value_name = "NAME")]
    pub(crate) player: Text<MAX_NAME_BYTES>,
    /// The player's role in the session, such as admin; may be repeated
    #[arg(long, value_name = "ROLE", value_delimiter = ',')]
    pub(crate) role: Vec<Text<MAX_ROLE_BYTES>>,
    /// A room that the player may join: its code, its name, or "default"; may be repeated. Without
    /// this flag, the player may join any room
    #[arg(long, value_name = "ROOM")]
    pub(crate) room: Vec<Text<MAX_ROOM_NAME_BYTES>>,
    /// Whether the player may create rooms; defaults to true, unless --room is given
    #[arg(long, value_name = "BOOL", num_args = 0..=1, default_missing_value = "true")]
    pub(crate) create_rooms: Option<bool>,
    /// The token's audience, if the server sets token_audience
    #[arg(long, value_name = "NAME")]
    pub(crate) audience: Option<Text<255>>,
    /// How long the token is valid for joining, such as 90s or 1h30m
    #[arg(long, value_name = "TIME", default_value = "1h")]
    pub(crate) valid: HumanDuration,
    /// The folder with the key pair, which is generated if missing
    #[arg(long, value_name = "FOLDER", default_value = "synced-tokens")]
    pub(crate) keys: PathBuf,
}

#[derive(Debug, Args)]
pub(crate) struct ApiToken {
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
    /// Print the token that allows only reading
    #[arg(long)]
    pub(crate) read_only: bool,
}
