//! `SyncedSession`: creating, joining, changing and listing rooms.

use godot::{global::Error, prelude::*};
use synced_client::{RoomBrowser, event::EndReason};
use synced_protocol::{
    message::{Refusal, RoomQuery, SignedToken},
    room::{InvalidOption, InvalidRoomCode, RoomCode, RoomRefusal, RoomRequest},
};
use synced_transport::DriverHandle;

use super::{
    SyncedSession,
    start::{self, CONNECT_OPTIONS},
};
use crate::{
    classes::{
        context, driver,
        optional::{OptionalArray, OptionalDictionary},
    },
    engine::{error_log, room},
    receive::{fault, room_lists},
    session::{network, options::Options, room_change, room_options},
    state::{ConnectionState, RoomAnswer},
};

const ROOM_OPTIONS: [&str; 8] = [
    "name",
    "public",
    "password",
    "players_max",
    "persistent",
    "region",
    "replicas",
    "properties",
];
const LIST_OPTIONS: [&str; 6] = [
    "server_url",
    "token",
    "fingerprint",
    "ca_file",
    "allow_unverified",
    "timeout_msec",
];

#[godot_api(secondary)]
impl SyncedSession {
    /// Creates a room and joins it. The server is named by the project setting
    /// `synced_node/rooms/server_url`. Await the result, which is the room's code:
    /// ```gdscript
    /// var code: String = await SyncedSession.create_room({players_max = 4})
    /// ```
    /// Options: `name` (at most 64 bytes); `public` (`false`): whether [method list_rooms] and
    /// [method quick_match] offer the room; `password` (at most 64 bytes); `players_max` (the
    /// server's maximum); `persistent` (`false`): whether the room is saved when it is empty,
    /// instead of being closed; `region` (that of the server that takes the request); `replicas`
    /// (`1`, `3` or `5`): the number of servers that hold the room; `properties`: up to 16 bools,
    /// ints, floats or strings by name, with 512 bytes in total; `reconnect_msec` (the server's
    /// five minutes): how long the room keeps an absent player's place, up to an hour;
    /// `server_url`: overrides the project setting; and the options of [method connect_to_server].
    ///
    /// The result follows [signal session_joined]. If the room cannot be entered, the result is an
    /// empty string that follows [signal session_failed], and [method get_error_code] gives the
    /// cause. An invalid option, or a session that is already running, prints an error instead of
    /// emitting [signal session_failed].
    #[func(gd_self)]
    fn create_room(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        Self::enter_room(this, "create_room", &options, &ROOM_OPTIONS, |options| {
            room_options::room(options, "").map(RoomRequest::Create)
        })
    }

    /// Joins the room with this code. Case, spaces and hyphens are ignored.
    /// ```gdscript
    /// if not await SyncedSession.join_room("KWDMXB"):
    ///     print("Could not join: ", SyncedSession.get_error_code())
    /// ```
    /// Options: `password`, `server_url`, and the options of [method connect_to_server]. The result
    /// is the same as for [method create_room].
    #[func(gd_self)]
    pub(super) fn join_room(
        mut this: Gd<Self>,
        code: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        let code = RoomCode::from_pasted(&code.to_string());
        if code.is_err() && context::session().with(|state| state.connection.is_offline()) {
            Self::refuse_typed(
                &mut this,
                "join_room",
                fault::MALFORMED_CODE,
                &InvalidRoomCode.to_string(),
            );
            return Self::answer_soon(this, &"".to_variant());
        }
        Self::enter_room(this, "join_room", &options, &["password"], |options| {
            Ok(RoomRequest::Code {
                code: code.map_err(|fault| fault.to_string())?,
                password: room_options::room(options, "")?.password,
            })
        })
    }

    /// Joins the room with this name, and creates it if it does not exist. Players who call this at
    /// the same time meet in one room. A private room of [method create_room] is never found by its
    /// name.
    ///
    /// The options and the result are the same as for [method create_room], without `name`. Only
    /// `password` also applies to a room that exists.
    #[func(gd_self)]
    pub(in crate::classes) fn join_or_create_room(
        this: Gd<Self>,
        name: GString,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        let known = room_options_without(&["name"]);
        Self::enter_room(this, "join_or_create_room", &options, &known, |options| {
            if name.is_empty() {
                return Err(InvalidOption::Name.to_string());
            }
            room_options::room(options, &name.to_string()).map(RoomRequest::JoinOrCreate)
        })
    }

    /// Joins a public room that matches `filter`, has space, has no password, and has the
    /// `players_max` of `options` if that is set. It prefers the room with players from the most
    /// addresses. If there is none, creates a public room with the filter's region and properties.
    /// ```gdscript
    /// await SyncedSession.quick_match({properties = {mode = "duel"}}, {players_max = 2})
    /// ```
    /// The filter is the same as for [method list_rooms]. The options and the result are the same
    /// as for [method create_room], without `public` and `password`.
    #[func(gd_self)]
    fn quick_match(
        this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] filter: OptionalDictionary,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        let known = room_options_without(&["public", "password"]);
        Self::enter_room(this, "quick_match", &options, &known, |options| {
            Ok(RoomRequest::QuickMatch {
                filter: Box::new(room_options::filter(&filter)?),
                options: room_options::room(options, "")?,
            })
        })
    }

    /// Fetches the public rooms of this game and version, with or without a session. Await the
    /// result, which is an array of at most 80 dictionaries as in [method get_room_info], the
    /// fullest room first.
    /// ```gdscript
    /// for room: Dictionary in await SyncedSession.list_rooms({has_space = true}):
    ///     print(room.name, ": ", room.code)
    /// ```
    /// Filter: `name`: text that the name must contain; `region`; `properties`: values that the
    /// room must have, with the same types; `has_space` (`false`): whether to leave out full rooms.
    /// Options: `server_url`, and `token`, `fingerprint`, `ca_file`, `allow_unverified` and
    /// `timeout_msec` as for [method connect_to_server].
    ///
    /// On failure, [signal room_list_failed] is emitted and the result is empty. An invalid filter
    /// or option also prints an error.
    #[func(gd_self)]
    fn list_rooms(
        mut this: Gd<Self>,
        #[opt(default = &OptionalDictionary::default())] filter: OptionalDictionary,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        let session = context::session();
        let no_rooms = Array::<VarDictionary>::new().to_variant();
        if !session.with(|state| state.room_requests.may_begin_list()) {
            room_lists::failed(
                &session,
                &EndReason::Refused(Refusal::Room(RoomRefusal::TooManyAttempts)),
            );
            return Self::answer_soon(this, &no_rooms);
        }
        let started = this.bind().start_list(&filter, &options);
        match started {
            Ok(browser) => {
                let answer = RoomAnswer::new();
                session.with(|state| state.room_requests.begin_list(answer.clone(), browser));
                driver::add_to_tree(&mut this);
                answer.signal()
            }
            Err(message) => {
                error_log::error("SyncedSession.list_rooms", &message);
                session.emit("room_list_failed", vslice![fault::INVALID_OPTION, message]);
                Self::answer_soon(this, &no_rooms)
            }
        }
    }

    /// Takes this player to another room of the same server, together with the spawned scenes in
    /// `carried_nodes`, which are [SyncedNode]s or their roots. `room` is a code, the name of an
    /// existing room, or `"default"`.
    /// ```gdscript
    /// var arrival: Dictionary = await SyncedSession.change_room("KWDMXB", [sword])
    /// if arrival:
    ///     sword = arrival.nodes[0]
    /// else:
    ///     print("The portal is closed: ", SyncedSession.get_error_code())
    /// ```
    /// One transaction moves the scenes, as [method SyncedTransaction.transfer_to_room] does, and
    /// reserves a player slot. The player then leaves, and joins with the same identity, token and
    /// options. [signal session_left] and [signal session_joined] are emitted as usual. The current
    /// scene stays as it is, unless a handler of [signal session_left] changes or reloads it. Its
    /// nodes that were despawned in the previous room are restored.
    ///
    /// The result has the keys `code`, which is empty for the default room, and `nodes`: the new
    /// [SyncedNode] of each carried scene, or `null` if that scene has been despawned or its
    /// spawner or parent is still missing after five seconds. The player owns the nodes that they
    /// owned before. A node that a [SyncedGrab] held returns to the same hand, if the player has
    /// that hand again within five seconds. With [member SyncedGrab.auto_grab], it stays there
    /// until that hand has had a closed grip and opens it.
    ///
    /// On failure, the result is empty and [method get_error_code] gives the cause. If the other
    /// room refuses, [signal mutation_rejected] is emitted, and the player and the nodes stay. If
    /// the servers stay unreachable for a minute, [signal session_failed] is emitted, and the nodes
    /// are in one of the two rooms.
    ///
    /// Options: `password`; `parent_path`: the new parent of the scenes (their spawner's spawn
    /// parent).
    #[func(gd_self)]
    fn change_room(
        this: Gd<Self>,
        room: GString,
        #[opt(default = OptionalArray::default())] carried_nodes: OptionalArray,
        #[opt(default = &OptionalDictionary::default())] options: OptionalDictionary,
    ) -> Signal {
        let session = context::session();
        match room_change::begin(
            &session,
            &context::features(),
            &room.to_string(),
            &carried_nodes,
            &options,
        ) {
            Ok(answer) => answer.signal(),
            Err(message) => {
                error_log::error("SyncedSession.change_room", &message);
                session.with(|state| state.connection.set_fault(fault::INVALID_OPTION));
                Self::answer_soon(this, &VarDictionary::new().to_variant())
            }
        }
    }

    /// Returns `true` from a call of [method change_room] until its result, and while the game
    /// joins again after it has lost its place. Use it to tell those from the end of play in a
    /// handler of [signal session_left].
    #[func]
    fn is_changing_room(&self) -> bool {
        self.state.borrow().room_requests.change().is_some()
    }

    /// Replaces this session's token with a renewed one. Other rooms check the token in each
    /// transaction and each [method change_room], so renew it before it expires. Prints a warning
    /// without a session, and an error if the server is not verified, or if an invitation
    /// has led to another server than the game's own.
    #[func]
    fn set_token(&self, token: GString) {
        let checked = self.state.with(|state| {
            let next = state.room_requests.change().map(|change| change.route());
            let route = next.or(state.connection.threads().map(|threads| threads.route()));
            route.map(|route| route.check_secret("a token"))
        });
        let Some(checked) = checked else {
            let fault = "there is no session. Pass the token as an option when you join";
            return error_log::warning("SyncedSession.set_token", fault);
        };
        if let Err(message) = checked {
            error_log::error("SyncedSession.set_token", &message);
            return;
        }
        let token = SignedToken(token.to_string().trim().to_owned());
        self.state.with(|state| {
            if let Some(change) = state.room_requests.change_mut() {
                change.set_token(token.clone());
            }
            if let Some(threads) = state.connection.threads_mut() {
                threads.set_token(token);
            }
        });
    }

    /// Returns the code that other players pass to [method join_room]. Empty without a session, and
    /// in a server's default room.
    #[func]
    fn get_room_code(&self) -> GString {
        room::code(self.state.borrow().connection.shown_room())
    }

    /// Returns this player's room, with the keys `code`, `name`, `public`, `has_password`,
    /// `players` (their number), `players_max`, `persistent`, `region` and `properties`. Empty
    /// without a session, and in a server's default room.
    #[func]
    fn get_room_info(&self) -> VarDictionary {
        let state = self.state.borrow();
        let Some(mut info) = state.connection.shown_room().cloned() else {
            return VarDictionary::new();
        };
        info.players = state.roster.listed_players().count() as u32;
        room::dictionary(&info)
    }

    #[func(gd_self, rename = _give_answer)]
    fn give_answer(_this: Gd<Self>, answer: RoomAnswer, result: Variant) {
        answer.give(result);
    }
}

impl SyncedSession {
    /// Starts a session in a room. `known` are the options in addition to those of a connection.
    fn enter_room(
        this: Gd<Self>,
        method: &str,
        given: &VarDictionary,
        known: &[&str],
        request: impl FnOnce(&Options) -> Result<RoomRequest, String>,
    ) -> Signal {
        let known = [known, &["server_url"], &CONNECT_OPTIONS].concat();
        let error = Self::begin(this.clone(), method, |session, streams| {
            let options = Options::new(given, &known)?;
            let request = request(&options)?;
            session.connect(
                &room_options::server_url(&options)?,
                &options,
                streams,
                request,
            )
        });
        let session = context::session();
        let code = match (error, session.with(|state| state.connection.state())) {
            (Error::OK, ConnectionState::Connecting) => {
                let answer = RoomAnswer::new();
                session.with(|state| state.room_requests.begin_entry(answer.clone()));
                return answer.signal();
            }
            // The session has reloaded the scene whose script entered the room.
            (Error::OK, _) => this.bind().get_room_code(),
            (_, ConnectionState::Offline) => {
                session.with(|state| state.connection.set_fault(fault::INVALID_OPTION));
                GString::new()
            }
            _ => GString::new(),
        };
        Self::answer_soon(this, &code.to_variant())
    }

    fn start_list(
        &self,
        filter: &VarDictionary,
        options: &VarDictionary,
    ) -> Result<DriverHandle<RoomBrowser>, String> {
        let options = Options::new(options, &LIST_OPTIONS)?;
        let query = RoomQuery {
            game: self.game(),
            token: start::token(&options)?,
            filter: room_options::filter(filter)?,
        };
        let address = start::address(&room_options::server_url(&options)?)?;
        let trust = start::trust(&address, &options)?;
        network::list_rooms(
            address,
            trust,
            start::timeout(&options)?,
            self.udp_history.clone(),
            query,
        )
        .map_err(|error| error.to_string())
    }

    /// Returns a signal for a result that is already known. It is deferred, because the script has
    /// yet to await it.
    pub(super) fn answer_soon(mut this: Gd<Self>, result: &Variant) -> Signal {
        let answer = RoomAnswer::new();
        this.call_deferred("_give_answer", &[answer.to_variant(), result.clone()]);
        answer.signal()
    }
}

fn room_options_without(left_out: &[&str]) -> Vec<&'static str> {
    ROOM_OPTIONS
        .into_iter()
        .filter(|key| !left_out.contains(key))
        .collect()
}
