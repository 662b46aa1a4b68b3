//! One player's game around the shipped [`synced_scene`], in place of Godot and the extension.

mod checks;
mod commands;
mod engine;
mod frame;
mod hand;
mod hands;
mod scripts;

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use synced_client::event::SessionEvent;
use synced_physics::AttachmentState;
use synced_protocol::{
    id::{ClientSeq, NodeId, PlayerId, SpawnerId},
    mutation::Transaction,
    time::Micros,
    whereabouts::{OpenScene, Round, SceneKey, Whereabouts},
};
use synced_scene::{
    Game, Home, Instance, LevelState, Link, LinkStatus, Lives, PendingProposals, Presence,
    Proposal, ReplicatedNodes, SessionRoster, Tree,
};
use synced_testbed::{Purpose, Random};

use super::objects::{Key, Objects, TOP};
use crate::{bug::InjectedBug, checker::Violation};

/// A game with a tree of names. Its scripts run only if it is told to [`act`](Self::act).
#[derive(Debug)]
pub struct TreeGame {
    lives: Lives<Self>,
    replicated: ReplicatedNodes,
    levels: LevelState,
    proposals: PendingProposals,
    roster: SessionRoster,
    link: Link,
    now: Micros,
    next_frame: Micros,
    inbox: VecDeque<SessionEvent>,
    is_within_commit: bool,
    outbox: VecDeque<(ClientSeq, Transaction)>,
    last_seq: ClientSeq,
    last_spawned: u32,

    objects: Objects,
    revision: u64,
    crates: u16,
    instances: BTreeMap<NodeId, Key>,
    open: BTreeMap<&'static str, Key>,
    /// The objects that are freed at the end of the frame.
    queued: Vec<Key>,
    searches: BTreeSet<NodeId>,
    found_spawners: BTreeSet<SpawnerId>,
    /// The scenes that are spawned again when they return, with their index in the spawner's list.
    pooled: BTreeMap<Key, u16>,
    things: BTreeMap<NodeId, AttachmentState>,
    hands: BTreeMap<NodeId, hand::Hand>,

    random: Random,
    /// The number of scripts that the next frame runs, and that may still run inside commands.
    actions: u32,
    reactions: u32,
    /// The scenes that scripts have taken out of the tree.
    removed: Vec<Key>,
    /// The level that the host has ordered, until it is loaded.
    order: Option<&'static str>,

    bug: Option<InjectedBug>,
    bound: BTreeSet<NodeId>,
    ready: BTreeSet<SceneKey>,
    /// The nodes that a script has freed without the right to, and was told so.
    excused: BTreeSet<NodeId>,
    violation: Option<Violation>,
    events: Vec<&'static str>,
}

impl TreeGame {
    /// A game without levels. The last level has `crates` further nodes.
    #[must_use]
    pub fn new(seed: u64, crates: u16, bug: Option<InjectedBug>) -> Self {
        Self {
            lives: Lives::default(),
            replicated: ReplicatedNodes::default(),
            levels: LevelState::default(),
            proposals: PendingProposals::default(),
            roster: SessionRoster::default(),
            link: Link {
                status: LinkStatus::Connecting,
                ..Link::default()
            },
            now: Micros::ZERO,
            next_frame: Micros::ZERO,
            inbox: VecDeque::new(),
            is_within_commit: false,
            outbox: VecDeque::new(),
            last_seq: ClientSeq::default(),
            last_spawned: 0,
            objects: Objects::default(),
            revision: 0,
            crates,
            instances: BTreeMap::new(),
            open: BTreeMap::new(),
            queued: Vec::new(),
            searches: BTreeSet::new(),
            // The physics games have this spawner, and no levels.
            found_spawners: [SpawnerId::opened("Spawner")].into(),
            pooled: BTreeMap::new(),
            things: BTreeMap::new(),
            hands: BTreeMap::new(),
            random: Random::new(seed, Purpose::Players),
            actions: 0,
            reactions: 0,
            removed: Vec::new(),
            order: None,
            bug,
            bound: BTreeSet::new(),
            ready: BTreeSet::new(),
            excused: BTreeSet::new(),
            violation: None,
            events: Vec::new(),
        }
    }

    /// Returns the next transaction to propose.
    pub fn poll_proposal(&mut self) -> Option<(ClientSeq, Transaction)> {
        self.outbox.pop_front()
    }

    /// Returns the notable events since the last call.
    ///
    /// # Errors
    /// Returns the first invariant that the game has violated.
    pub fn take_events(&mut self) -> Result<Vec<&'static str>, Violation> {
        self.violation
            .take()
            .map_or_else(|| Ok(std::mem::take(&mut self.events)), Err)
    }

    /// The nodes that are synced.
    pub(crate) fn bound(&self) -> impl Iterator<Item = NodeId> {
        self.bound.iter().copied()
    }

    fn has_bug(&self, bug: InjectedBug) -> bool {
        self.bug == Some(bug)
    }
}

impl Tree for TreeGame {
    type Object = Key;
    type Pose = ();

    fn key(&self, object: &Key) -> u64 {
        *object as u64
    }

    fn presence(&self, object: &Key) -> Presence {
        self.objects[*object].presence
    }

    fn is_queued(&self, object: &Key) -> bool {
        self.objects[*object].is_queued
    }

    fn is_ready(&self, _: &Key) -> bool {
        true
    }

    fn top(&self) -> Option<Key> {
        Some(TOP)
    }

    fn parent(&self, object: &Key) -> Option<Key> {
        self.objects[*object].parent
    }

    fn add_children(&self, object: &Key, children: &mut Vec<Key>) {
        children.extend(&self.objects[*object].children);
    }

    fn child(&self, object: &Key, name: &str) -> Option<Key> {
        self.objects.find(*object, name)
    }

    fn name(&self, object: &Key) -> String {
        self.objects[*object].name.trim_end_matches('~').to_owned()
    }

    fn revision(&self) -> u64 {
        self.revision
    }

    fn is_scene_root(&self, object: &Key) -> bool {
        let object = &self.objects[*object];
        object.parent == Some(TOP) && object.synced.as_ref().is_some_and(|own| own.home.is_some())
    }

    fn scene_root(&self, name: &str) -> Option<Key> {
        self.open.get(name).copied()
    }

    fn instance(&self, id: NodeId) -> Option<Instance<'_, Key>> {
        let root = self.instances.get(&id)?;
        let synced = self.objects[*root].synced.as_ref()?;
        Some(Instance {
            key: *root as u64,
            root,
            spawned_with: synced.spawned_with,
            policy: &synced.policy,
            home: synced.home.as_deref(),
        })
    }

    fn id_of(&self, root: &Key) -> Option<NodeId> {
        let id = self.objects[*root].synced.as_ref()?.id;
        (self.instances.get(&id) == Some(root)).then_some(id)
    }

    fn locate_home(&self, path: &str) -> Home {
        let level = path.split('/').next().and_then(|name| self.open.get(name));
        Home {
            level: level.map(|root| *root as u64),
            path: path.to_owned(),
            scenes: Vec::new(),
        }
    }
}

impl Game for TreeGame {
    fn lives(&self) -> &Lives<Self> {
        &self.lives
    }

    fn lives_mut(&mut self) -> &mut Lives<Self> {
        &mut self.lives
    }

    fn replicated(&self) -> &ReplicatedNodes {
        &self.replicated
    }

    fn replicated_mut(&mut self) -> &mut ReplicatedNodes {
        &mut self.replicated
    }

    fn levels(&self) -> &LevelState {
        &self.levels
    }

    fn levels_mut(&mut self) -> &mut LevelState {
        &mut self.levels
    }

    fn proposals(&self) -> &PendingProposals {
        &self.proposals
    }

    fn roster(&self) -> &SessionRoster {
        &self.roster
    }

    fn link(&self) -> Link {
        self.link
    }

    fn now(&self) -> Micros {
        self.now
    }

    fn propose(&mut self, proposal: Proposal) -> Option<ClientSeq> {
        self.link.is_joined().then(|| {
            self.last_seq = self.last_seq.next();
            tracing::trace!(seq = self.last_seq.0, steps = ?proposal.transaction.steps, "proposed");
            let (transaction, pending) = proposal.split();
            self.proposals.push(self.last_seq, pending);
            self.outbox.push_back((self.last_seq, transaction));
            self.last_seq
        })
    }

    fn unbind(&mut self, id: NodeId) {
        self.bound.remove(&id);
    }

    fn forget(&mut self, id: NodeId, _: bool) {
        self.things.remove(&id);
        self.hands.remove(&id);
    }

    fn rename(&mut self, former: NodeId, id: NodeId) {
        let state = self.things.remove(&former);
        self.things.extend(state.map(|state| (id, state)));
        let hand = self.hands.remove(&former);
        self.hands.extend(hand.map(|hand| (id, hand)));
        self.events.push("taken nodes");
    }

    fn level_of_file(&self, file: &str) -> Option<SceneKey> {
        self.open.contains_key(file).then(|| SceneKey::of(file))
    }

    fn whereabouts(&self) -> Whereabouts {
        let scene = |name: &&str| OpenScene {
            round: Round {
                level: SceneKey::of(name),
                number: Round::UNKNOWN,
            },
            is_level: true,
            visit: 0,
            has_started: false,
        };
        Whereabouts {
            scenes: self.open.keys().map(scene).collect(),
            ..Whereabouts::default()
        }
    }

    fn before_report(&mut self) {
        self.depart();
    }

    fn has_spawner(&self, spawner: SpawnerId, or_found: bool) -> bool {
        self.open
            .keys()
            .any(|name| SpawnerId::opened(name) == spawner)
            || (or_found || self.open.is_empty()) && self.found_spawners.contains(&spawner)
    }

    fn followed_player(&self, id: NodeId) -> Option<PlayerId> {
        let anchor = self.replicated.get(id)?.spawn().parent.anchor;
        self.hand_above(id)
            .filter(|_| !id.is_part() && self.hand_above(anchor).is_none())
    }
}
