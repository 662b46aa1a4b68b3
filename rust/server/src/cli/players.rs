//! The flags of `synced players`.

use clap::{Args, Subcommand};

use super::{
    admin::{Kick, TargetDirectory, Unban},
    reports::Reports,
    stored_data::Identity,
};
use crate::exit;

#[derive(Debug, Args)]
pub(crate) struct Players {
    #[command(subcommand)]
    pub(crate) command: PlayersCommand,
    #[command(flatten)]
    pub(crate) target_dir: TargetDirectory,
}

#[derive(Debug, Subcommand)]
pub(crate) enum PlayersCommand {
    /// Disconnect a player, and optionally ban the player.
    #[command(after_help = exit::HELP)]
    Kick(Kick),
    /// List the bans from all rooms, and those by hosts and moderators in the loaded rooms.
    #[command(after_help = exit::HELP)]
    Bans {
        /// List the hosts' and moderators' bans of only this room, which need not be loaded
        #[arg(long, value_name = "CODE")]
        room: Option<synced_events::RoomName>,
    },
    /// Lift a ban.
    #[command(after_help = exit::HELP)]
    Unban(Unban),
    /// List the players' reports of other players, or show one, ban its player or dismiss it.
    #[command(after_help = exit::HELP)]
    Reports(Reports),
    /// Print the identity that the players of an account have.
    #[command(after_help = exit::HELP)]
    Identity {
        /// The `sub` of the account's tokens
        account: String,
    },
    /// Print as JSON what all rooms store under an identity, and where else it appears.
    #[command(after_help = exit::HELP)]
    ExportData(Identity),
    /// Delete the dictionary entries whose key contains an identity, in all rooms.
    ///
    /// Other texts with the identity are listed and kept. Backups and recordings keep the entries.
    /// The player's own reports lose their reporter, and reports about the player are listed and
    /// kept.
    #[command(after_help = exit::HELP)]
    DeleteData(Identity),
}
