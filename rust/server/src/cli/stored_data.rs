//! The flags of `synced set` and `synced identity`.

use clap::{Args, Subcommand};
use synced_server_core::requests::IdentityText;

use super::{
    admin::{RoomSelector, TargetDirectory},
    reports::Reports,
};

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// The node's path, such as Main/Vault, or its id
    #[arg(value_name = "NODE")]
    pub(crate) node: String,
    /// The property, as `synced state` shows it
    #[arg(value_name = "PROPERTY")]
    pub(crate) property: String,
    /// The value as JSON, such as 250, true or `[0,1.5,0]`. Anything else is taken as a string
    #[arg(value_name = "VALUE", allow_negative_numbers = true)]
    pub(crate) value: String,
    /// Set only the element with this dictionary key or array index; may be repeated to go deeper
    #[arg(long, value_name = "KEY")]
    pub(crate) key: Vec<String>,
    #[command(flatten)]
    pub(crate) room: RoomSelector,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}

#[derive(Debug, Subcommand)]
pub(crate) enum IdentityCommand {
    /// Print as JSON what all rooms store under an identity, and where else it appears.
    Export(Identity),
    /// Delete the dictionary entries whose key contains an identity, in all rooms.
    ///
    /// Other texts with the identity are listed and kept. Backups and recordings keep the entries,
    /// and so do the logs on disk until they are compacted. The player's own reports lose their
    /// reporter, and reports about the player are listed and kept.
    Delete(Identity),
    /// List the players' reports of other players, or show one, ban its player or dismiss it.
    Reports(Reports),
}

#[derive(Debug, Args)]
pub(crate) struct Identity {
    /// The 32 digits that SyncedSession.get_player_identity() returns
    #[arg(value_name = "IDENTITY")]
    pub(crate) identity: IdentityText,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}
