//! A client that asks to join.

use synced_protocol::{
    id::PlayerId,
    message::{Admission, PlayerEntry},
    presence::Presence,
    short_text::Role,
};

use super::registry::Client;
use crate::room::io::RoomIo;

#[derive(Debug)]
pub(super) struct Applicant {
    pub(super) client: Client,
    pub(super) name: String,
    pub(super) roles: Vec<Role>,
    pub(super) admission: Option<Admission>,
}

impl Applicant {
    pub(super) fn into_entry(self, player: PlayerId, io: &RoomIo<'_>) -> PlayerEntry {
        PlayerEntry {
            player,
            name: self.name,
            hosts: self.client.hosts,
            host_rights: io.config.host_rights,
            identity: self.client.identity,
            roles: self.roles,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Presence::Present,
            whereabouts: None,
        }
    }
}
