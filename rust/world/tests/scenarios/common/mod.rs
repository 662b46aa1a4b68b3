//! A session for tests: a world with its log, and constructors for mutations.

#![allow(dead_code, reason = "each test binary uses its own part")]
#![allow(clippy::missing_docs_in_private_items, unreachable_pub)]

pub mod history;

use std::collections::BTreeMap;

use synced_protocol::view::Visibility;
use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, GroupId, LogIndex, NodeId, PlayerId, PropertyId, SpawnerId, Term},
    intent::{Intent, LocalPart, Outcome, Record, Rights, RoomRole, TransactionId},
    message::{Change, JoinKeyHash, LogEntry, NetworkHash, PlayerEntry},
    mutation::{
        Access, Lane, Mutation, OnOwnerLeft, Origin, Policy, PropertySpec, Rejection, Spawn,
        Transaction, Transfer,
    },
    short_text::Role,
    time::Micros,
    value::Value,
};
use synced_testbed::builders;
pub use synced_testbed::builders::{despawn, give, steps, under};
use synced_world::{ApplyOutcome, Effect, World};

pub const A: PlayerId = PlayerId(1);
pub const B: PlayerId = PlayerId(2);
pub const HOST: PlayerId = PlayerId(3);
pub const SERVER: PlayerId = PlayerId::SERVER;

pub const OPEN: Policy = Policy {
    write: Access::Anyone,
    call: Access::Anyone,
    transfer: Transfer::Always,
    on_owner_left: OnOwnerLeft::Release,
    players_can_despawn: true,
    sticks: false,
    visibility: Visibility::OPEN,
    saved: 0,
};
pub const OWNED: Policy = Policy {
    write: Access::Owner,
    call: Access::Owner,
    transfer: Transfer::WhenFree,
    on_owner_left: OnOwnerLeft::Release,
    players_can_despawn: true,
    sticks: false,
    visibility: Visibility::OPEN,
    saved: 0,
};

/// A world and its log.
#[derive(Default)]
pub struct Session {
    pub world: World,
    pub log: Vec<(LogIndex, LogEntry)>,
    pub effects: Vec<Effect>,
    /// The time of the next entry.
    pub now: Micros,
    seqs: BTreeMap<PlayerId, ClientSeq>,
    last: LogIndex,
}

impl Session {
    /// A session with the players A, B and HOST.
    pub fn with_players() -> Self {
        let mut session = Self::default();
        for player in [A, B, HOST] {
            assert_eq!(
                session.join(player, player == HOST),
                Ok(ApplyOutcome::Applied)
            );
        }
        session
    }

    pub fn join(&mut self, player: PlayerId, hosts: bool) -> Result<ApplyOutcome, Rejection> {
        self.join_from(NetworkHash::UNKNOWN, player, hosts)
    }

    pub fn join_from(
        &mut self,
        network: NetworkHash,
        player: PlayerId,
        hosts: bool,
    ) -> Result<ApplyOutcome, Rejection> {
        let player = PlayerEntry {
            player,
            name: format!("player {}", player.0),
            hosts,
            roles: Vec::new(),
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        };
        self.add(player, network)
    }

    pub fn join_as(
        &mut self,
        player: PlayerId,
        roles: Vec<Role>,
    ) -> Result<ApplyOutcome, Rejection> {
        let player = PlayerEntry {
            player,
            name: String::new(),
            hosts: false,
            roles,
            host_rights: false,
            identity: None,
            team: Default::default(),
            returns: 0,
            is_muted: false,
            presence: Default::default(),
            whereabouts: None,
        };
        self.add(player, NetworkHash::UNKNOWN)
    }

    pub fn add(
        &mut self,
        player: PlayerEntry,
        network: NetworkHash,
    ) -> Result<ApplyOutcome, Rejection> {
        self.commit(Change::PlayerJoined {
            player,
            key_hash: JoinKeyHash::default(),
            network,
            admission: None,
        })
    }

    pub fn leave(&mut self, player: PlayerId) -> Result<ApplyOutcome, Rejection> {
        self.commit(Change::PlayerLeft { player })
    }

    /// Proposes with the player's next sequence number.
    pub fn propose(
        &mut self,
        player: PlayerId,
        transaction: impl Into<Transaction>,
    ) -> Result<ApplyOutcome, Rejection> {
        let seq = self.seqs.entry(player).or_default();
        *seq = seq.next();
        let seq = *seq;
        self.propose_as(player, seq, transaction)
    }

    /// Proposes a transaction that must be applied.
    pub fn must(&mut self, player: PlayerId, transaction: impl Into<Transaction>) {
        assert_eq!(self.propose(player, transaction), Ok(ApplyOutcome::Applied));
    }

    pub fn propose_as(
        &mut self,
        player: PlayerId,
        seq: ClientSeq,
        transaction: impl Into<Transaction>,
    ) -> Result<ApplyOutcome, Rejection> {
        self.commit(Change::Transaction {
            player,
            seq,
            transaction: transaction.into(),
        })
    }

    pub fn commit(&mut self, change: Change) -> Result<ApplyOutcome, Rejection> {
        self.last = self.last.next();
        let hlc = HlcTimestamp(HlcTimestamp::from_physical(self.now).0 + self.last.0);
        let entry = LogEntry::new(hlc, change);
        self.effects.clear();
        let result = self.world.apply(self.last, &entry, &mut self.effects);
        self.log.push((self.last, entry));
        result
    }

    /// Logs an intent with a player's rights, which must be accepted.
    pub fn promise(
        &mut self,
        player: PlayerId,
        transaction: impl Into<Transaction>,
    ) -> TransactionId {
        self.promise_with(self.world.rights(player).unwrap(), transaction.into())
    }

    pub fn promise_with(&mut self, rights: Rights, transaction: Transaction) -> TransactionId {
        let id = TransactionId {
            started: HlcTimestamp(self.last.0),
            home: GroupId(9),
            term: Term(1),
        };
        let part = LocalPart {
            rights,
            transaction,
        };
        let role = RoomRole::Participant {
            rooms: Vec::new(),
            arrived: Vec::new(),
            reservation: None,
        };
        _ = self.commit(Change::BetweenRooms(Box::new(Record::Prepare(Intent {
            id,
            part,
            role,
        }))));
        assert!(
            self.world.intents().get(id).is_some(),
            "{:?}",
            self.world.intents().vote(id)
        );
        id
    }

    /// Commits an intent, whose part must run.
    pub fn fulfill(&mut self, id: TransactionId) {
        let outcome = Outcome::Committed {
            arrived: Vec::new(),
        };
        let record = Box::new(Record::Resolve { id, outcome });
        assert_eq!(
            self.commit(Change::BetweenRooms(record)),
            Ok(ApplyOutcome::Applied)
        );
    }

    pub fn owner(&self, node: NodeId) -> PlayerId {
        self.world.node(node).unwrap().owner()
    }

    pub fn value(&self, node: NodeId, property: u8) -> &Value {
        let node = self.world.node(node).unwrap();
        node.property(PropertyId(property)).unwrap().value()
    }
}

pub fn authored(path: &str) -> NodeId {
    NodeId::derived(NodeId::ROOT, path)
}

pub fn property(value: Value) -> PropertySpec {
    builders::property("position", Lane::Confirmed, value)
}

/// An authored node below the root with one property, owned by the server.
pub fn spawn(node: NodeId, policy: Policy) -> Spawn {
    Spawn {
        policy,
        properties: vec![property(Value::Int(0))],
        ..builders::authored_node(node)
    }
}

/// A player's own instance of a scene.
pub fn instance(player: PlayerId, counter: u32, policy: Policy) -> Spawn {
    let spawner = SpawnerId::opened("Spawner");
    Spawn {
        origin: Origin::listed(spawner, 0),
        owner: player,
        ..spawn(NodeId::spawned(player, counter), policy)
    }
}

pub fn reparent(node: NodeId, anchor: NodeId) -> Mutation {
    let parent = under(anchor);
    Mutation::Reparent { node, parent }
}

pub fn set(node: NodeId, property: u8, value: Value) -> Mutation {
    let properties = vec![(PropertyId(property), value)];
    Mutation::SetProperties { node, properties }
}

pub fn call(node: NodeId, method: &str) -> Mutation {
    builders::call(node, method, vec![Value::Bool(true)])
}

/// A session with one authored node.
pub fn with_cup(policy: Policy) -> (Session, NodeId) {
    let mut session = Session::with_players();
    let cup = authored("Cup");
    session.must(A, Mutation::Spawn(spawn(cup, policy)));
    (session, cup)
}

/// Applies an update to a client's copy.
pub fn follow(client: &mut World, update: &synced_protocol::update::Update) {
    client.begin_update(update.log_index);
    for change in &update.changes {
        assert_eq!(
            client.apply_change(change, &mut Vec::new()),
            Ok(()),
            "{change:?}"
        );
    }
}
