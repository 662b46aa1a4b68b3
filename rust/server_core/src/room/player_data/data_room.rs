//! Finds or creates the room with a player's record.

use synced_consensus::GroupPresence;
use synced_protocol::{
    id::GroupId, identity::PlayerIdentity, intent::MessageBody, message::NetworkHash,
    mutation::Rejection, room::RoomInfo,
};

use crate::{
    cluster::outbox::Route,
    directory::{
        self,
        change::{DirectoryChange, OpenRequest, RoomSearch},
        data_rooms,
        record::{RoomRecord, RoomSettings},
        versions::GameReach,
    },
    gateway::attempts::Requesters,
    room::io::RoomIo,
};

/// Returns `None` if the room is missing from this server's copy of the directory.
pub(super) fn find<'a>(identity: PlayerIdentity, io: &RoomIo<'a>) -> Option<&'a RoomRecord> {
    let key = data_rooms::request_key(&io.game().name, data_rooms::number_of(identity));
    io.directory.state().by_request(key)
}

/// Charges a player's network for loading the room, if this server would have to.
pub(super) fn admit_load(
    room: &RoomRecord,
    network: NetworkHash,
    io: &mut RoomIo<'_>,
) -> Result<(), Rejection> {
    if io.cluster.consensus().presence(room.id) != GroupPresence::Unloaded {
        return Ok(());
    }
    let (who, saved) = (Requesters::new(None, network), &room.status.usage.saved);
    io.gateway
        .ledger()
        .admit_load(io.now, who, network, saved)
        .map_err(Rejection::Exhausted)
}

/// Asks the directory for the room. A repeated request creates no second one.
pub(super) fn create(identity: PlayerIdentity, io: &mut RoomIo<'_>) {
    let (number, replicas) = (data_rooms::number_of(identity), io.config.rooms.replicas);
    let key = data_rooms::request_key(&io.game().name, number);
    let info = RoomInfo {
        code: io.gateway.port_mut().room_code(key),
        name: format!("player data {number}"),
        is_public: false,
        has_password: false,
        players: 0,
        players_max: 0,
        is_persistent: true,
        region: io.cluster.own_region(),
        properties: Vec::new(),
    };
    let request = OpenRequest {
        search: RoomSearch::None,
        reach: GameReach::new(io.game(), io.config.games()),
        down: Vec::new(),
        settings: RoomSettings {
            resume_grace: None,
            info,
            game: io.game().clone(),
            is_named: false,
            is_operators: true,
            password: None,
            replicas,
            request: key,
            creator: None,
            data_room: Some(number),
        },
        servers: io.directory.servers_for_room(replicas, io.cluster),
        rooms_max: u32::MAX,
        rooms_per_creator_max: u32::MAX,
    };
    directory::submit(io.now, DirectoryChange::Open(Box::new(request)), io.cluster);
}

/// Sends a message that belongs to no transaction.
pub(super) fn send(room: GroupId, route: Route, body: MessageBody, io: &mut RoomIo<'_>) {
    let id = io.cluster.new_transaction_id(io.now);
    io.cluster.send_to_room(room, route, id, body);
}
