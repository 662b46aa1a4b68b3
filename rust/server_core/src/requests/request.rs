//! The table of all requests, with the type of each answer.

use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};

use super::{
    copies::{
        CopyParts, CopyReport, GetCopies, GetCopyParts, GetSecret, GetService, HoldCut,
        RecoverRoom, ReleaseCut, Service,
    },
    maintenance::{Announcement, CancelMaintenance, Finalize, GetMaintenance, MaintenanceStatus},
    players::{
        ActiveBan, AddBan, Ban, Banned, FindBan, Kick, LiftBan, LiftRoomBan, ListPlayers,
        ListRoomBans, Player, Removal,
    },
    reports::{
        BanReported, DismissReport, ForgetReporter, GetReport, GetReportVoice, ListReports,
        ReportDetails, Reports,
    },
    response::{Empty, RequestError},
    room_ref::InRoom,
    rooms::{
        CloseRoom, CreateRoom, Created, GetLedRooms, GetRoom, GetTicket, LedRooms,
        ListCurrentRooms, ListRooms, Move, Room, RoomPage, Ticket, Transfer, Transferred,
    },
    servers::{AddServers, Drain, ListMembers, Member, RemoveServers, ServerIds},
    status::{GetStatus, ServerStatus, Versions},
    stored_data::{
        AccountIdentity, Assigned, EraseHistory, EraseIdentity, FindIdentity, GetIdentity,
        IdentityData, SetValue,
    },
    worlds::{
        BackupParts, DeleteDormant, Despawn, GetBackupParts, NodeCount, Repair, Respawn,
        RestorePart,
    },
};

/// A request that one server executes.
pub trait Operation: Into<Request> {
    /// What the server returns if the request succeeds.
    type Answer: Serialize + DeserializeOwned;
}

macro_rules! requests {
    ($($name:ident($request:ty) -> $answer:ty,)+) => {
        /// Any request, as a JSON object whose field `do` names the variant.
        #[derive(Debug, Clone, Serialize, Deserialize)]
        #[serde(tag = "do", rename_all = "snake_case")]
        pub enum Request {
            $(
                #[doc = concat!("The answer is `", stringify!($answer), "`.")]
                $name($request),
            )+
        }

        $(
            impl From<$request> for Request {
                fn from(request: $request) -> Self {
                    Self::$name(request)
                }
            }

            impl Operation for $request {
                type Answer = $answer;
            }
        )+
    };
}

requests! {
    Status(GetStatus) -> ServerStatus,
    Members(ListMembers) -> Vec<Member>,
    Transfer(InRoom<Transfer>) -> Transferred,
    Drain(Drain) -> Empty,
    Maintenance(GetMaintenance) -> MaintenanceStatus,
    Announce(Announcement) -> MaintenanceStatus,
    CancelMaintenance(CancelMaintenance) -> MaintenanceStatus,
    Finalize(Finalize) -> Versions,
    Players(ListPlayers) -> Vec<Player>,
    Kick(Kick) -> Removal,
    FindBan(FindBan) -> Ban,
    RoomBans(ListRoomBans) -> Vec<ActiveBan>,
    Ban(AddBan) -> Banned,
    Unban(LiftBan) -> Empty,
    UnbanInRoom(LiftRoomBan) -> Empty,
    Reports(ListReports) -> Reports,
    Report(GetReport) -> ReportDetails,
    ReportVoice(GetReportVoice) -> Vec<String>,
    BanReported(BanReported) -> Ban,
    DismissReport(DismissReport) -> Empty,
    ForgetReporter(ForgetReporter) -> Vec<String>,
    Set(SetValue) -> Assigned,
    CurrentRooms(ListCurrentRooms) -> RoomPage,
    FindIdentity(FindIdentity) -> IdentityData,
    EraseIdentity(EraseIdentity) -> Empty,
    EraseHistory(EraseHistory) -> Empty,
    Identity(GetIdentity) -> AccountIdentity,
    Respawn(Repair<Respawn>) -> NodeCount,
    Despawn(Repair<Despawn>) -> NodeCount,
    DeleteDormant(Repair<DeleteDormant>) -> NodeCount,
    Backup(GetBackupParts) -> BackupParts,
    Restore(RestorePart) -> Empty,
    Service(GetService) -> Service,
    Secret(GetSecret) -> [u8; 32],
    HoldCut(HoldCut) -> Empty,
    Copies(GetCopies) -> Vec<CopyReport>,
    CopyParts(GetCopyParts) -> CopyParts,
    ReleaseCut(ReleaseCut) -> Empty,
    RecoverRoom(RecoverRoom) -> Empty,
    Rooms(ListRooms) -> RoomPage,
    Room(GetRoom) -> Room,
    Led(GetLedRooms) -> LedRooms,
    CreateRoom(CreateRoom) -> Created,
    CloseRoom(CloseRoom) -> Empty,
    MoveRoom(InRoom<Move>) -> Option<Room>,
    Ticket(GetTicket) -> Ticket,
    Add(AddServers) -> ServerIds,
    Remove(RemoveServers) -> ServerIds,
}

const ADVICE: &str = "ask for status, members, players, kick, find_ban, room_bans, ban, \
    unban, set, reports, report, report_voice, ban_reported, dismiss_report, \
    forget_reporter, unban_in_room, current_rooms, find_identity, erase_identity, \
    erase_history, identity, respawn, despawn, delete_dormant, service, secret, \
    hold_cut, copies, copy_parts, release_cut, recover_room, backup, restore, rooms, room, \
    led, create_room, close_room, move_room, ticket, transfer, maintenance, announce, \
    cancel_maintenance, finalize, drain, add or remove";

impl Request {
    /// Returns the JSON that a server executes.
    #[must_use]
    pub fn encode(&self) -> Bytes {
        // Serializing fails only for keys that are not texts, and no request has any.
        serde_json::to_vec(self).unwrap_or_default().into()
    }

    pub(crate) fn decode(json: &[u8]) -> Result<Self, RequestError> {
        serde_json::from_slice(json)
            .map_err(|error| format!("invalid request: {error}; {ADVICE}").into())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::Value;

    use super::*;

    #[test]
    fn the_advice_names_every_request() {
        let error = serde_json::from_str::<Request>(r#"{"do": ""}"#).unwrap_err();
        let error = error.to_string();
        let mut names: Vec<_> = error.split('`').skip(3).step_by(2).collect();
        let list = ADVICE.trim_start_matches("ask for ").replace(" or ", ", ");
        let mut advised: Vec<_> = list.split(", ").collect();
        names.sort_unstable();
        advised.sort_unstable();
        assert_eq!(advised, names);
    }

    /// Both ends use the same types, so only literal JSON notices a change of the format.
    #[test]
    fn requests_keep_their_json() {
        for json in [
            r#"{"do": "status"}"#,
            r#"{"do": "members"}"#,
            r#"{"do": "transfer", "room": "BBBBBB", "to": 2}"#,
            r#"{"do": "drain"}"#,
            r#"{"do": "maintenance"}"#,
            r#"{"do": "announce", "starts_at_s": 9, "duration_s": 60, "message": ""}"#,
            r#"{"do": "cancel_maintenance"}"#,
            r#"{"do": "players", "room": null}"#,
            r#"{"do": "kick", "who": {"name": "Ann"}, "room": null, "ban_s": 9, "reason": ""}"#,
            r#"{"do": "find_ban", "who": "Ann"}"#,
            r#"{"do": "ban",
                "ban": {"who": "Ann", "target": {"Network": 7}, "until": 9, "reason": ""}}"#,
            r#"{"do": "unban",
                "ban": {"who": "Ann", "target": {"Network": 7}, "until": 9, "reason": ""}}"#,
            r#"{"do": "respawn", "room": "default", "key": 1, "below": "Main"}"#,
            r#"{"do": "despawn", "room": null, "key": 1, "who": {"address": "192.0.2.1"}}"#,
            r#"{"do": "backup", "room": null, "from": 8}"#,
            r#"{"do": "restore", "room": null, "from": 0, "part": "", "last": true, "game": ""}"#,
            r#"{"do": "rooms", "from": 0}"#,
            r#"{"do": "room", "room": "BBBBBB"}"#,
            r#"{"do": "led", "rooms": ["default"]}"#,
            r#"{"do": "create_room", "key": "00", "game": "a", "game_version": "1", "code": null,
                "name": "b", "public": true, "password": "c", "players_max": 2, "region": "d",
                "persistent": false, "replicas": 3, "properties": {"level": 1.5}}"#,
            r#"{"do": "close_room", "room": "BBBBBB", "force": false}"#,
            r#"{"do": "move_room", "room": "BBBBBB", "to": [2, 1]}"#,
            r#"{"do": "ticket", "room": null}"#,
            r#"{"do": "add",
                "servers": [{"server": 4, "peer_address": "a:1", "players_address": "a:2"}]}"#,
            r#"{"do": "remove", "servers": [4, 5]}"#,
        ] {
            let again = Request::decode(json.as_bytes()).unwrap().encode();
            let parse = |json| serde_json::from_slice::<Value>(json).unwrap();
            assert_eq!(parse(&again), parse(json.as_bytes()));
        }
    }
}
