//! A model of the game's scene, built only from the session's events.

use std::collections::{BTreeMap, BTreeSet};

use synced_client::{
    event::{ClockEstimate, CommitEnd, EndReason, Joined, SessionEvent},
    stats::ClientStats,
};
use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, PlayerId, PropertyId, ServerId, Term},
    input::{Detail, DetailKind, InputFrame, Pose},
    intent::Outcome,
    message::ServerEntry,
    mutation::{ParentRef, Rejection},
    room::RoomInfo,
    time::Micros,
    value::Value,
};
use synced_world::World;

#[derive(Debug, Default)]
pub struct Mirror {
    pub welcomed: Option<PlayerId>,
    pub players: BTreeMap<PlayerId, String>,
    pub nodes: BTreeMap<NodeId, MirrorNode>,
    pub live: BTreeMap<(NodeId, PropertyId), (Micros, Value)>,
    pub live_values_received: usize,
    /// Sorted by time.
    pub inputs: BTreeMap<NodeId, Vec<InputFrame>>,
    /// The same samples in arrival order.
    pub arrivals: Vec<(NodeId, InputFrame)>,
    pub aims: BTreeMap<NodeId, Vec<Pose>>,
    pub details: BTreeMap<(NodeId, DetailKind), Detail>,
    /// The playout delay of each player's trackers.
    pub delays: BTreeMap<PlayerId, Micros>,
    pub joins: Vec<Joined>,
    pub decisions: BTreeMap<ClientSeq, Decision>,
    pub decided: Vec<ClientSeq>,
    pub outcomes: Vec<(ClientSeq, Outcome)>,
    pub calls: Vec<String>,
    pub commits: Vec<CommitEnd>,
    /// How often commits were skipped.
    pub skips: u32,
    pub attempts: Vec<u32>,
    pub leaders: Vec<(ServerId, Term)>,
    pub servers: Vec<ServerEntry>,
    pub room: Option<RoomInfo>,
    pub clock: ClockEstimate,
    pub stats: ClientStats,
    pub ended: Option<EndReason>,
    /// Whether the server may have restarted with a different log, in which case log indexes may
    /// decrease.
    pub another_history: bool,
    /// The number of times that the host has reset the world.
    pub world_resets: u32,
    /// Despawned authored nodes that can be spawned again.
    pub returned: Vec<NodeId>,
    /// The time of the last commit that wrote each property.
    confirmed_at: BTreeMap<(NodeId, PropertyId), Micros>,
    /// Properties written by a commit that has not ended.
    written: Vec<(NodeId, PropertyId)>,
    /// Whether a commit has begun and not ended.
    is_commit_open: bool,
}

#[derive(Debug, Clone, PartialEq)]
pub struct MirrorNode {
    pub parent: ParentRef,
    pub owner: PlayerId,
    pub values: Vec<(Value, LogIndex)>,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Decision {
    Confirmed,
    Rejected(Rejection),
    Unknown,
}

impl Mirror {
    /// Applies an event, and checks that it is valid.
    pub fn apply(&mut self, event: SessionEvent) {
        assert_eq!(self.ended, None, "nothing comes after the end: {event:?}");
        match event {
            SessionEvent::Welcomed(player) => self.welcomed = Some(player),
            SessionEvent::Joined(joined) => {
                assert!(!self.is_commit_open);
                assert!(joined.resumed || self.welcomed == Some(joined.player));
                assert!(self.players.contains_key(&joined.player));
                self.joins.push(joined);
            }
            SessionEvent::Reconnecting { attempt, .. } => self.attempts.push(attempt),
            SessionEvent::ServerChanged { server, term, .. } => {
                let before = self.leaders.last().map(|(_, before)| *before);
                assert!(before.is_none_or(|before| before <= term));
                self.leaders.push((server, term));
            }
            SessionEvent::Servers(servers) => self.servers = servers,
            SessionEvent::Room(room) => self.room = Some(*room),
            SessionEvent::Ended(reason) => self.ended = Some(reason),
            SessionEvent::Clock(clock) => self.clock = clock,
            SessionEvent::CommitEnd(end) => self.end_commit(end),
            SessionEvent::CommitsSkipped => self.skips += 1,
            SessionEvent::Rejected { seq, reason } => self.decide(seq, Decision::Rejected(reason)),
            SessionEvent::OutcomeUnknown { seq } => self.decide(seq, Decision::Unknown),
            SessionEvent::Decided { seq, .. } => self.decided.push(seq),
            SessionEvent::Outcome { seq, outcome } => self.outcomes.push((seq, *outcome)),
            SessionEvent::Stats(stats) => self.stats = *stats,
            SessionEvent::LiveValue {
                node,
                property,
                stamp,
                value,
            } => {
                assert!(self.nodes.contains_key(&node));
                self.live_values_received += 1;
                let key = (node, property);
                let before = self
                    .live
                    .insert(key, (stamp, value))
                    .map(|(before, _)| before);
                let newest = before.max(self.confirmed_at.get(&key).copied());
                assert!(
                    newest.is_none_or(|newest| newest < stamp),
                    "older than before"
                );
            }
            SessionEvent::Input { node, frame } => {
                assert!(self.nodes.contains_key(&node));
                let frames = self.inputs.entry(node).or_default();
                let index = frames.partition_point(|known| known.sampled_at < frame.sampled_at);
                let next = frames.get(index);
                assert!(
                    next.is_none_or(|next| next.sampled_at != frame.sampled_at),
                    "a duplicate"
                );
                frames.insert(index, frame);
                self.arrivals.push((node, frame));
            }
            SessionEvent::Aim { node, aim } => {
                assert!(self.nodes.contains_key(&node));
                self.aims.entry(node).or_default().push(aim);
            }
            SessionEvent::Detail { node, detail } => {
                assert!(self.nodes.contains_key(&node));
                let before = self.details.insert((node, detail.kind()), *detail);
                assert!(before.is_none_or(|before| before.sampled_at() < detail.sampled_at()));
            }
            SessionEvent::PlayoutDelay { player, delay } => {
                assert!(self.players.contains_key(&player));
                self.delays.insert(player, delay.trackers);
            }
            change => {
                self.is_commit_open = true;
                self.change(change);
            }
        }
    }

    /// Converts a world's nodes to the mirror's representation.
    pub fn nodes_of(world: &World) -> BTreeMap<NodeId, MirrorNode> {
        let mirrored = world.nodes().map(|node| {
            let values = node.properties().iter();
            let mirrored = MirrorNode {
                parent: node.parent().clone(),
                owner: node.owner(),
                values: values
                    .map(|property| (property.value().clone(), property.version()))
                    .collect(),
            };
            (node.id(), mirrored)
        });
        mirrored.collect()
    }

    pub fn assert_equals(&self, world: &World) {
        assert_eq!(self.nodes, Self::nodes_of(world));
        let players = world
            .players()
            .map(|(id, player)| (id, player.name().to_owned()));
        assert_eq!(self.players, players.collect());
    }

    pub fn player(&self) -> PlayerId {
        self.joins.first().expect("joined").player
    }

    fn end_commit(&mut self, end: CommitEnd) {
        let before = self
            .commits
            .last()
            .map_or(LogIndex::ZERO, |end| end.log_index);
        assert!(
            end.log_index >= before || self.another_history,
            "commit indexes increase"
        );
        self.is_commit_open = false;
        for key in std::mem::take(&mut self.written) {
            self.confirmed_at.insert(key, end.hlc.physical());
        }
        self.commits.push(end);
        if let Some(seq) = end.own {
            self.decide(seq, Decision::Confirmed);
        }
    }

    fn decide(&mut self, seq: ClientSeq, decision: Decision) {
        let before = self.decisions.insert(seq, decision);
        assert_eq!(before, None, "{seq} is decided once");
    }

    fn change(&mut self, change: SessionEvent) {
        match change {
            SessionEvent::Spawned(spawned) => {
                let spawn = spawned.spawn;
                let anchor = spawn.parent.anchor;
                assert!(anchor == NodeId::ROOT || self.nodes.contains_key(&anchor));
                let values = spawn.properties.into_iter().map(|property| property.value);
                let node = MirrorNode {
                    parent: spawn.parent,
                    owner: spawn.owner,
                    values: values.zip(spawned.versions).collect(),
                };
                assert_eq!(self.nodes.insert(spawn.node, node), None, "already exists");
            }
            SessionEvent::Reshaped(reshaped) => {
                let values = reshaped
                    .spawn
                    .properties
                    .into_iter()
                    .map(|property| property.value);
                self.node(reshaped.spawn.node).values = values.zip(reshaped.versions).collect();
            }
            SessionEvent::Despawned { node } => self.despawn(node),
            SessionEvent::SceneEnded { nodes } => {
                if nodes == [NodeId::ROOT] {
                    self.nodes.clear();
                    self.world_resets += 1;
                } else {
                    let is_known = nodes.iter().any(|node| self.nodes.contains_key(node));
                    assert!(!is_known, "no test ends a part of the world");
                    self.returned.extend(nodes);
                }
            }
            SessionEvent::Reparented { node, parent } | SessionEvent::Detached { node, parent } => {
                let anchor = parent.anchor;
                assert!(anchor == NodeId::ROOT || self.nodes.contains_key(&anchor));
                self.node(node).parent = *parent;
                self.assert_acyclic(node);
            }
            SessionEvent::PropertySet {
                node,
                property,
                value,
                version,
            } => {
                self.written.push((node, property));
                let another_history = self.another_history;
                let slot = &mut self.node(node).values[usize::from(property.0)];
                assert!(slot.1 <= version || another_history, "versions increase");
                *slot = (value, version);
            }
            SessionEvent::OwnerChanged { node, from, to, .. } => {
                assert_eq!(std::mem::replace(&mut self.node(node).owner, to), from);
                self.inputs.remove(&node);
                self.live.retain(|key, _| key.0 != node);
            }
            SessionEvent::Called(called) => {
                assert!(self.nodes.contains_key(&called.node));
                self.calls.push(called.method);
            }
            SessionEvent::HostChanged(host) => {
                assert!(host == PlayerId::SERVER || self.players.contains_key(&host))
            }
            SessionEvent::PlayerJoined(player) | SessionEvent::PlayerReturned(player) => {
                self.players.insert(player.player, player.name);
            }
            SessionEvent::PresenceChanged(player, _) => assert!(self.players.contains_key(&player)),
            SessionEvent::PlayerLeft(player) => {
                assert!(self.players.remove(&player).is_some());
            }
            other => panic!("not a change of the world: {other:?}"),
        }
    }

    fn node(&mut self, node: NodeId) -> &mut MirrorNode {
        self.nodes.get_mut(&node).expect("the game knows the node")
    }

    fn despawn(&mut self, node: NodeId) {
        assert!(self.nodes.contains_key(&node), "{node} exists");
        let mut gone = BTreeSet::from([node]);
        while {
            let count = gone.len();
            let below = self
                .nodes
                .iter()
                .filter(|(_, node)| gone.contains(&node.parent.anchor));
            gone.extend(below.map(|(id, _)| *id).collect::<Vec<_>>());
            gone.len() > count
        } {}
        self.nodes.retain(|id, _| !gone.contains(id));
        self.inputs.retain(|id, _| !gone.contains(id));
        self.live.retain(|key, _| !gone.contains(&key.0));
    }

    fn assert_acyclic(&self, start: NodeId) {
        let mut at = start;
        while let Some(node) = self.nodes.get(&at) {
            at = node.parent.anchor;
            assert_ne!(at, start, "{start} is its own ancestor");
        }
    }
}
