//! The flags of the commands that change a saved value, or export or delete a player's data.

use clap::Args;
use synced_server_core::requests::IdentityText;

use super::admin::RoomSelector;

#[derive(Debug, Args)]
pub(crate) struct Set {
    /// The node's path, such as Main/Vault, or its id
    #[arg(value_name = "NODE")]
    pub(crate) node: String,
    /// The property, as `synced rooms state` shows it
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
}

#[derive(Debug, Args)]
pub(crate) struct Identity {
    /// The 32 digits that SyncedSession.get_player_identity() returns
    #[arg(value_name = "IDENTITY")]
    pub(crate) identity: IdentityText,
}
