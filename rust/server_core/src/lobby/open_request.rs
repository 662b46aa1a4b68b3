//! Turns the options of a player or an operator into a request to the directory.

use synced_protocol::{
    message::{Game, JoinKeyHash},
    presence::RESUME_GRACE_MAX,
    room::{InvalidOption, Password, RoomFilter, RoomInfo, RoomOptions, RoomRequest},
    typed,
};

use crate::{
    directory::{
        change::{OpenRequest, RoomSearch},
        record::{RoomRecord, RoomSettings},
        versions::GameReach,
    },
    room_table::io::ServerIo,
};

/// Returns the search and the options of a request that may create a room, or `None` for other
/// requests.
pub(super) fn search_and_options(
    request: &RoomRequest,
) -> Option<Result<(RoomSearch, RoomOptions), InvalidOption>> {
    Some(match request {
        RoomRequest::Default | RoomRequest::Code { .. } => return None,
        RoomRequest::Create(options) => Ok((RoomSearch::None, (**options).clone())),
        RoomRequest::JoinOrCreate(options) if typed::name_key(&options.name).is_empty() => {
            Err(InvalidOption::Name)
        }
        RoomRequest::JoinOrCreate(options) => Ok((RoomSearch::ByName, (**options).clone())),
        RoomRequest::QuickMatch { filter, options } => filter.check().map(|()| {
            (
                RoomSearch::ByFilter {
                    filter: (**filter).clone(),
                    has_size: options.players_max > 0,
                },
                matching(filter, options),
            )
        }),
    })
}

/// Adapts options so that the next player with the same filter finds the room.
fn matching(filter: &RoomFilter, options: &RoomOptions) -> RoomOptions {
    let mut options = RoomOptions {
        is_public: true,
        password: Password::default(),
        ..options.clone()
    };
    options
        .properties
        .retain(|own| filter.properties.iter().all(|wanted| wanted.key != own.key));
    options.properties.extend(filter.properties.iter().cloned());
    if !filter.region.is_empty() {
        options.region.clone_from(&filter.region);
    }
    if !options.name.contains(&filter.name) {
        options.name.clone_from(&filter.name);
    }
    options
}

/// Builds a request for a room without a creator.
///
/// # Errors
/// Returns the option that is out of range.
pub(crate) fn open_request(
    key: JoinKeyHash,
    game: &Game,
    search: RoomSearch,
    options: RoomOptions,
    io: &ServerIo<'_>,
) -> Result<OpenRequest, InvalidOption> {
    options.check()?;
    let rooms = io.config.rooms;
    let replicas = if options.replicas == 0 {
        rooms.replicas
    } else {
        options.replicas.min(rooms.replicas)
    };
    let players_max = if options.players_max == 0 {
        u32::MAX
    } else {
        options.players_max
    };
    let password = io.port.password_hash(&typed::password(&options.password.0));
    let info = RoomInfo {
        code: io.port.room_code(key),
        name: typed::displayable(&options.name),
        is_public: options.is_public,
        has_password: password.is_some(),
        players: 0,
        players_max: players_max.min(io.config.players_max),
        is_persistent: options.is_persistent,
        region: if options.region.is_empty() {
            io.cluster.own_region()
        } else {
            options.region
        },
        properties: options.properties,
    };
    // Another form of a name must not draw the players who type it away from that name's room.
    let namesake = io.directory.state().by_name(&info.name, &game.name);
    let is_other_form = |room: &RoomRecord| {
        room.settings
            .as_ref()
            .is_some_and(|room| room.info.name != info.name)
    };
    let is_own_name = namesake.is_ok_and(|room| !room.is_some_and(is_other_form));
    let is_named =
        !info.name.is_empty() && (info.is_public && is_own_name || search == RoomSearch::ByName);
    let search = match search {
        RoomSearch::ByName if io.cluster.format().includes(24) => RoomSearch::LikeName,
        search => search,
    };
    let servers = io.directory.state().servers().map(|(server, _)| server);
    Ok(OpenRequest {
        search,
        reach: GameReach::new(game, io.config.games()),
        down: servers
            .filter(|server| !io.cluster.is_up(*server))
            .collect(),
        settings: RoomSettings {
            info,
            game: game.clone(),
            is_named,
            is_operators: false,
            password,
            replicas,
            resume_grace: options
                .resume_grace
                .map(|grace| grace.min(RESUME_GRACE_MAX)),
            request: key,
            creator: None,
            data_room: None,
        },
        servers: io.directory.servers_for_room(replicas, io.cluster),
        rooms_max: rooms.rooms_max,
        rooms_per_creator_max: rooms.rooms_per_creator_max,
    })
}
