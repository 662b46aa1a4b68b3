//! The rooms of the bank: their place in the cluster, the operator's requests for them, and the
//! audit of their logs.

use synced_consensus::INDEX_GAP;
use synced_protocol::{
    id::{GroupId, LogIndex},
    room::RoomCode,
    store::Members,
    time::Micros,
};
use synced_server_core::requests::{CloseRoom, CreateRoom, InRoom, Move, NewRoom, Request};
use synced_server_core::{Server, read_snapshot, recovery::RoomReport};
use synced_testbed::{HostId, Random, SimulatedDisk};

use crate::{
    bank::{Journey, Receipt, customer::Customer, wallet},
    checker::{Audit, Invariant, Violation},
    plan::{BankPlan, FaultPlan},
    report::{ABORTED, COMMITTED, PROPOSED, RunReport},
    trace::TransactionLine,
};

/// All rooms of a run, open and closed. Without a bank, there are none.
#[derive(Debug, Default)]
pub(super) struct Rooms {
    plan: BankPlan,
    rooms: Vec<Room>,
    audit: Audit,
    /// The number of proposed transactions between rooms.
    ordered: u64,
}

#[derive(Debug)]
struct Room {
    code: RoomCode,
    holds_wallets: bool,
    /// Known once a server has created the room.
    group: Option<GroupId>,
    /// The last index that the audit has.
    committed: LogIndex,
    /// The members at that index.
    members: Members,
    /// The request that the operator repeats until it succeeds.
    request: Option<Request>,
    is_closing: bool,
    /// Whether the audit is rewound to `committed`, and waits for the start of a new log.
    is_rewound: bool,
    /// The last index at which each server's copy was compared.
    compared: Vec<LogIndex>,
}

impl Rooms {
    pub(super) fn new(faults: &FaultPlan) -> Self {
        let Some(plan) = faults.bank else {
            return Self::default();
        };
        let mut rooms = Self {
            plan,
            audit: Audit::new(plan.is_traced, faults.has_procedures()),
            ..Self::default()
        };
        (0..plan.rooms).for_each(|_| rooms.create(None));
        if plan.wallets > 0.0 {
            (0..wallet::DATA_ROOMS).for_each(|number| rooms.create(Some(number)));
        }
        rooms
    }

    pub(super) const fn audit(&self) -> &Audit {
        &self.audit
    }

    /// Adopts an audit in which these rooms are [rewound](Audit::rewind).
    pub(super) fn rewind(&mut self, audit: Audit, reports: &[RoomReport]) {
        self.audit = audit;
        for room in &mut self.rooms {
            if let Some(report) = reports
                .iter()
                .find(|report| Some(report.group) == room.group)
            {
                (room.committed, room.is_rewound) = (report.kept, true);
                room.compared.clear();
            }
        }
    }

    pub(super) fn take_trace(&mut self) -> Vec<TransactionLine> {
        self.audit.take_trace()
    }

    /// Returns whether the players have proposed as many transactions as the plan asks for.
    pub(super) fn is_done(&self) -> bool {
        self.plan
            .transactions
            .is_some_and(|count| self.ordered >= count)
    }

    fn open(&self) -> impl Iterator<Item = &Room> {
        self.rooms.iter().filter(|room| !room.is_closing)
    }

    /// Returns the rooms that players use. A room is used until it is closed for certain.
    pub(super) fn endowed(&self) -> impl Iterator<Item = RoomCode> {
        let used = self
            .rooms
            .iter()
            .filter(|room| !room.is_closing || room.request.is_some());
        // A data room that a player's request creates would have a code that the audit lacks.
        let is_ready = self
            .rooms
            .iter()
            .all(|room| !room.holds_wallets || room.committed > LogIndex::ZERO);
        used.filter(move |room| is_ready && !room.holds_wallets)
            .map(|room| room.code)
            .filter(|code| self.audit.is_endowed(*code))
    }

    /// Returns the room in which the players of a slot start. Rooms without accounts come first.
    pub(super) fn first_room(&self, slot: u16) -> Option<RoomCode> {
        let replacement = self.rooms.iter().skip(self.plan.rooms.into()).find(|room| {
            !room.is_closing
                && !room.holds_wallets
                && room.group.is_some()
                && !self.audit.is_endowed(room.code)
        });
        let room = replacement.or_else(|| {
            self.open()
                .filter(|room| !room.holds_wallets)
                .nth(usize::from(slot % u16::from(self.plan.rooms)))
        });
        room.map(|room| room.code)
    }

    /// Returns whether a room has been requested, but has no group yet.
    pub(super) fn is_creating(&self) -> bool {
        self.rooms.iter().any(|room| room.group.is_none())
    }

    /// Returns the group and the members of each room that exists.
    pub(super) fn groups(&self) -> impl Iterator<Item = (GroupId, &Members)> {
        let existing = self
            .rooms
            .iter()
            .filter(|room| !room.is_closing || room.request.is_some());
        existing.filter_map(|room| Some((room.group?, &room.members)))
    }

    /// Returns the code and the group of a random room that exists.
    pub(super) fn choose(&self, random: &mut Random) -> Option<(RoomCode, GroupId)> {
        let rooms: Vec<_> = self
            .open()
            .filter_map(|room| Some((room.code, room.group?)))
            .collect();
        (!rooms.is_empty()).then(|| rooms[random.index(rooms.len())])
    }

    /// Returns the servers that hold a room.
    pub(super) fn hosts(&self, group: GroupId) -> Vec<HostId> {
        let members = self
            .groups()
            .filter(|(id, _)| *id == group)
            .flat_map(|(_, members)| &members.voters);
        members.map(|voter| HostId(voter.server().0)).collect()
    }

    fn create(&mut self, data_room: Option<u16>) {
        let number = self.rooms.len() as u32 + 1;
        let code = data_room.map_or(RoomCode::from(number), wallet::room_code);
        let request = CreateRoom {
            key: format!("{number:032x}"),
            settings: Box::new(NewRoom {
                code: Some(code.to_string()),
                persistent: Some(true),
                data_room,
                replicas: Some(self.plan.replicas),
                ..NewRoom::default()
            }),
        };
        self.rooms.push(Room {
            code,
            holds_wallets: data_room.is_some(),
            group: None,
            committed: LogIndex::ZERO,
            members: Members::default(),
            request: Some(request.into()),
            is_closing: false,
            is_rewound: false,
            compared: Vec::new(),
        });
    }

    /// Moves a room to random servers among the first `servers`.
    pub(super) fn move_room(&mut self, code: RoomCode, servers: u16, random: &mut Random) {
        let mut left: Vec<_> = (1..=servers).collect();
        let to: Vec<_> = (0..servers.min(self.plan.replicas.into()))
            .map(|_| left.swap_remove(random.index(left.len())))
            .collect();
        if let Some(room) = self.rooms.iter_mut().find(|room| room.code == code) {
            room.request = Some(InRoom::new(code, Move { to }).into());
        }
    }

    /// Closes a room, and creates another in its place.
    pub(super) fn close_room(&mut self, code: RoomCode) {
        if let Some(room) = self
            .rooms
            .iter_mut()
            .find(|room| room.code == code && !room.holds_wallets)
        {
            let request = CloseRoom {
                room: code.into(),
                force: false,
            };
            room.request = Some(request.into());
            room.is_closing = true;
            self.create(None);
        }
    }

    /// Returns the operator's outstanding requests.
    pub(super) fn requests(&self) -> Vec<(RoomCode, Request)> {
        self.rooms
            .iter()
            .filter_map(|room| Some((room.code, room.request.clone()?)))
            .collect()
    }

    /// Records that the operator's request for a room has succeeded.
    pub(super) fn finish_request(&mut self, now: Micros, code: RoomCode) {
        for room in self.rooms.iter_mut().filter(|room| room.code == code) {
            room.request = None;
            if let Some(group) = room.group.filter(|_| room.is_closing) {
                self.audit
                    .trace(|| TransactionLine::new(now, "close", group, "sealed"));
            }
        }
    }

    /// Continues the audit of the rewound rooms whose new logs have appeared on this disk.
    pub(super) fn adopt_new_logs(&mut self, disk: &SimulatedDisk) -> Result<(), Violation> {
        for room in self.rooms.iter_mut().filter(|room| room.is_rewound) {
            let start = room
                .group
                .and_then(|group| Some(disk.group(group)?.snapshot()));
            if let Some(start) = start.filter(|start| start.index.0 >= room.committed.0 + INDEX_GAP)
            {
                let world = read_snapshot(&start.parts)
                    .map_err(|error| Violation::new(Invariant::SaneStore, error.to_string()))?;
                self.audit.restart(room.code, world)?;
                (room.committed, room.members, room.is_rewound) =
                    (start.index, start.members.clone(), false);
            }
        }
        Ok(())
    }

    /// Passes a server's new commits to the audit, and compares its copies of the rooms.
    pub(super) fn check_server(
        &mut self,
        now: Micros,
        host: HostId,
        server: &Server,
        disk: &SimulatedDisk,
    ) -> Result<(), Violation> {
        self.adopt_new_logs(disk)?;
        let consensus = server.consensus();
        for room in &mut self.rooms {
            let code = room.code;
            if room.group.is_none() {
                room.group = server.room_group(code);
            }
            let Some((group, position)) = room
                .group
                .and_then(|group| Some((group, consensus.position(group)?)))
            else {
                continue;
            };
            room.compared
                .resize(room.compared.len().max(host.index() + 1), LogIndex::ZERO);
            if std::mem::replace(&mut room.compared[host.index()], position.applied)
                == position.applied
            {
                continue;
            }
            if room.is_rewound {
                continue;
            }
            if position.applied > room.committed
                && let Some(image) = disk.group(group)
            {
                for index in (room.committed.next().max(image.first_known()).0..=position.applied.0)
                    .map(LogIndex)
                {
                    let Some(entry) = image.entry(index) else {
                        break;
                    };
                    let checked = self.audit.commit(now, code, group, entry);
                    checked.map_err(|violation| {
                        violation.found_at(format_args!("room {code} ({group}), {index}"))
                    })?;
                    room.committed = index;
                }
                if let Some(members) = consensus
                    .members(group)
                    .filter(|members| **members != room.members)
                {
                    room.members = members.clone();
                }
            }
            if let Some(world) = server.room_world(code) {
                let checked = self.audit.check_replica(code, world);
                checked.map_err(|violation| {
                    violation.found_at(format_args!("room {code} on server {}", host.0))
                })?;
            }
        }
        Ok(())
    }

    /// Checks and counts a player's new receipts, and compares its view of its room.
    pub(super) fn check_customer(
        &mut self,
        now: Micros,
        customer: &mut Customer,
        view: Option<(LogIndex, u64)>,
        report: &mut RunReport,
    ) -> Result<(), Violation> {
        let journey @ Journey { traveler, room, .. } = customer.journey();
        let locate = |violation: Violation| {
            violation.found_at(format_args!("player {traveler} in room {room}"))
        };
        while let Some(receipt) = customer.poll_receipt() {
            let group = self
                .rooms
                .iter()
                .find(|known| known.code == room)
                .and_then(|room| room.group);
            self.audit
                .observe(now, journey, group.unwrap_or_default(), &receipt)
                .map_err(locate)?;
            match receipt {
                Receipt::Ordered(_, legs) => {
                    if legs.iter().any(|leg| {
                        self.rooms
                            .iter()
                            .any(|known| known.holds_wallets && known.code == leg.room)
                    }) {
                        report.count("orders with a wallet");
                    }
                    self.ordered += 1;
                    report.count(PROPOSED);
                }
                Receipt::Decided(_, wait) => report.waits.decided.0.push(wait.0),
                Receipt::Ended(_, result, wait) => {
                    report.waits.outcome.0.push(wait.0);
                    report.resolved += 1;
                    match result {
                        Ok(()) => report.count(COMMITTED),
                        Err(reason) => report.count(format!("{ABORTED}{reason}")),
                    }
                }
                Receipt::Lost => report.count("lost sessions"),
                Receipt::Unknown(_) => report.count("transactions whose session was lost"),
                Receipt::Written(wait) => report.waits.local.0.push(wait.0),
                Receipt::Witnessed(_) | Receipt::Joined(..) => {}
            }
        }
        view.map_or(Ok(()), |view| self.audit.check_view(journey, view))
            .map_err(locate)
    }

    /// Describes a request or a transaction that has not finished, or returns `None` if all have.
    pub(super) fn unfinished(&self) -> Option<String> {
        let request = self.rooms.iter().find_map(|room| room.request.as_ref());
        self.audit
            .unfinished()
            .or_else(|| request.map(|request| format!("the request {request:?} has not succeeded")))
    }
}
