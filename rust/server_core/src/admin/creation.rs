//! Creates a room exactly as the operator has described it, or refuses the description.

use serde_json::Value;
use synced_protocol::{
    hexadecimal,
    message::{Game, JoinKeyHash},
    presence::RESUME_GRACE_MAX,
    room::{InvalidOption, Password, RoomOptions, RoomProperty, RoomValue},
    time::Micros,
    typed,
};

use super::rooms::{parse_code, submit};
use crate::{
    directory::{
        change::{DirectoryChange, OpenRequest, RoomSearch},
        data_rooms,
        record::RoomSettings,
    },
    lobby::open_request::open_request,
    requests::{CreateRoom, Created, ErrorKind, NewRoom, RequestError},
    room_table::io::ServerIo,
};

/// `refused` is the key of the last request that the directory has refused.
pub(super) fn create(
    CreateRoom { key, settings: new }: CreateRoom,
    refused: Option<JoinKeyHash>,
    io: &mut ServerIo<'_>,
) -> Result<Created, RequestError> {
    let key = hexadecimal::decode(&key)
        .and_then(|key| key.try_into().ok())
        .map(JoinKeyHash);
    let key = key.ok_or("the key must have 32 hexadecimal digits")?;
    let game = carried_game(&new, io)?;
    let key = new
        .data_room
        .map_or(key, |number| data_rooms::request_key(&game.name, number));
    let (request, state) = (describe(key, game, &new, io)?, io.directory.state());
    if let Some(existing) = state
        .by_request(key)
        .and_then(|room| room.settings.as_ref())
    {
        let code = existing.info.code.to_string();
        if new.data_room.is_some() || is_same(existing, request.settings, &new) {
            return Ok(Created { code });
        }
        let error = format!(
            "this Idempotency-Key has created room {code} with other settings: use a new key, or \
             repeat the first request"
        );
        return Err(error.into());
    }
    if !io.config.rooms.is_enabled || refused == Some(key) {
        return Err(
            "no room can be created: check the settings rooms.enabled and rooms.count_max".into(),
        );
    }
    let code = request.settings.info.code;
    if new.code.is_some() && state.by_code(code).is_some() {
        let error = format!("code: room {code} exists, so choose another code or close that room");
        return Err(RequestError::of_kind(ErrorKind::Exists, error));
    }
    if request.servers.is_empty() {
        return Err(RequestError::temporary(
            "this server has not joined its cluster yet",
        ));
    }
    Err(submit(DirectoryChange::Open(Box::new(request)), io))
}

fn describe(
    key: JoinKeyHash,
    game: &Game,
    new: &NewRoom,
    io: &ServerIo<'_>,
) -> Result<OpenRequest, String> {
    let properties = new.properties.clone().into_iter().flatten();
    let options = RoomOptions {
        name: new.name.clone().unwrap_or_default(),
        is_public: new.public.unwrap_or_default(),
        password: Password(new.password.clone().unwrap_or_default()),
        players_max: new.players_max.unwrap_or_default(),
        resume_grace: (new.resume_grace_ms).map(|grace| Micros::from_millis(grace.into())),
        is_persistent: new.persistent.unwrap_or_default(),
        region: new.region.clone().unwrap_or_default(),
        replicas: new.replicas.unwrap_or_default(),
        properties: properties.map(property).collect::<Result<_, _>>()?,
    };
    options.check().map_err(|error| name_field(&error))?;
    if new.players_max == Some(0) && !new.fit {
        return Err("players_max: enter at least 1, or nothing for the server's limit".to_owned());
    }
    if !new.fit {
        refuse_excess(&options, io)?;
        refuse_namesake(&options.name, key, game, io)?;
    }
    let request = open_request(key, game, RoomSearch::None, options, io);
    let mut request = request.map_err(|error| name_field(&error))?;
    let settings = &mut request.settings;
    settings.is_operators = true;
    settings.is_named = !settings.info.name.is_empty() && new.data_room.is_none();
    settings.data_room = new.data_room;
    settings.info.is_persistent |= new.data_room.is_some();
    settings.info.is_public &= new.data_room.is_none();
    if let Some(code) = &new.code {
        settings.info.code = parse_code(code).map_err(|error| format!("code: {error}"))?;
    }
    Ok(request)
}

/// Refuses what would be reduced to the server's limits for a player.
fn refuse_excess(options: &RoomOptions, io: &ServerIo<'_>) -> Result<(), String> {
    let grace_ms = options.resume_grace.unwrap_or_default().0 / 1_000;
    for (field, value, limit) in [
        (
            "players_max",
            options.players_max.into(),
            io.config.players_max.into(),
        ),
        (
            "replicas",
            options.replicas.into(),
            io.config.rooms.replicas.into(),
        ),
        ("resume_grace_ms", grace_ms, RESUME_GRACE_MAX.0 / 1_000),
    ] {
        if value > limit {
            return Err(format!(
                "{field}: enter at most {limit}, which is this server's limit"
            ));
        }
    }
    if typed::displayable(&options.name) != options.name {
        return Err(
            "name: enter one line without invisible characters or surrounding spaces".to_owned(),
        );
    }
    Ok(())
}

/// A second form of a name would make all further forms ambiguous for the players who type them.
/// An operator's room takes the same name from a player's, but would not be found behind another
/// operator's.
fn refuse_namesake(
    name: &str,
    key: JoinKeyHash,
    game: &Game,
    io: &ServerIo<'_>,
) -> Result<(), String> {
    let found = io.directory.state().by_name(name, &game.name);
    let found = found.map_err(|refusal| format!("name: {refusal}"))?;
    match found.and_then(|room| room.settings.as_deref()) {
        Some(room) if room.request != key && (room.is_operators || room.info.name != name) => {
            Err(format!(
                "name: room {} is named {:?}, so choose another name",
                room.info.code, room.info.name
            ))
        }
        _ => Ok(()),
    }
}

fn name_field(error: &InvalidOption) -> String {
    let field = match error {
        InvalidOption::Name => "name",
        InvalidOption::Password => "password",
        InvalidOption::Region => "region",
        InvalidOption::Replicas => "replicas",
        InvalidOption::Properties => "properties",
    };
    format!("{field}: {error}")
}

/// Whether a repeated request describes the room that it has created. A default region depends on
/// the server that is asked, and a room's version follows its players.
fn is_same(existing: &RoomSettings, mut wanted: RoomSettings, new: &NewRoom) -> bool {
    if new.region.as_ref().is_none_or(String::is_empty) {
        wanted.info.region.clone_from(&existing.info.region);
    }
    if new.code.is_none() {
        wanted.info.code = existing.info.code;
    }
    if new.game_version.is_none() {
        wanted.game.version.clone_from(&existing.game.version);
    }
    wanted == *existing
}

/// Returns the game that the server carries under a name. For a restore, a version that it no
/// longer carries selects the last one that is configured.
fn carried_game<'a>(new: &NewRoom, io: &ServerIo<'a>) -> Result<&'a Game, String> {
    let name = new.game.as_ref().unwrap_or(&io.config.game.name);
    let named = || io.config.games().filter(|game| game.name == *name);
    let last = named().last().ok_or_else(|| {
        format!("this server does not carry the game {name:?}: add it to the configuration")
    })?;
    let wanted = new.game_version.as_ref();
    let exact = named().find(|game| wanted.is_none_or(|version| game.version == *version));
    exact.or(new.fit.then_some(last)).ok_or_else(|| {
        let versions = Vec::from_iter(named().map(|game| &game.version));
        format!("game_version: enter one that this server carries: {versions:?}")
    })
}

fn property((key, value): (String, Value)) -> Result<RoomProperty, String> {
    let value = match value {
        Value::Bool(value) => RoomValue::Bool(value),
        Value::String(text) => RoomValue::Text(text),
        Value::Number(number) => number.as_i64().map_or(
            RoomValue::Float(number.as_f64().unwrap_or_default()),
            RoomValue::Int,
        ),
        _ => {
            return Err(format!(
                "the property {key:?} must be a boolean, a number or a string"
            ));
        }
    };
    Ok(RoomProperty { key, value })
}
