//! Describes stored data as text.
//!
//! Earlier releases have written the expected dumps, so the text for a format must never change.
//! A field that a later format adds is printed only for that format and its successors.

use std::{
    cmp::Reverse,
    fs::{self, File},
    path::Path,
};

use synced_events::{json, recording::Recording};
use synced_protocol::{
    attachment::Mount,
    dormant::SEALED,
    id::{GroupId, NodeId, PlayerId},
    intent::{Intent, RoomRole, StoredIntent},
    message::PlayerEntry,
    moderation::{ClientMarks, ModerationRecord},
    mutation::{Lane, Mutation, Origin, Policy, Spawn},
    scene_file::SceneFile,
    store::StoredGroup,
    whereabouts::{Round, SceneKey},
};
use synced_server_core::{
    BackupFile, StoredSession,
    backup::ServiceBackup,
    read_snapshot,
    scene_rules::{PropertyRules, SceneRulesFile},
};
use synced_storage::Store;
use synced_world::{Node, World};

use crate::sets::{
    BACKUP, CLUSTER, HOSTED_WORLD, RECORDING, SAVED_WORLD, SCENE_RULES, SERVERS, WORLD,
};

/// The first format with referees, presence, last touchers and second hands.
const CONTACTS: u8 = 22;

type Reader = fn(&mut Dump, &Path);

/// Each kind of stored data by its name in a set.
pub(crate) const KINDS: [(&str, Reader); 7] = [
    (WORLD, |dump, path| dump.stores(&[path])),
    (CLUSTER, |dump, path| {
        dump.stores(&SERVERS.map(|server| path.join(format!("server-{server}"))));
    }),
    (BACKUP, Dump::backup),
    (SAVED_WORLD, Dump::saved_world),
    (HOSTED_WORLD, Dump::saved_world),
    (RECORDING, Dump::recording),
    (SCENE_RULES, Dump::scene_rules),
];

macro_rules! put {
    ($dump:ident, $($text:tt)+) => {{
        let line = format!($($text)+);
        $dump.text.extend([line.as_str(), "\n"]);
    }};
}

pub(crate) struct Dump {
    format: u8,
    text: String,
}

/// Describes a file or a folder that has this format.
pub(crate) fn of(path: &Path, format: u8, read: Reader) -> String {
    let text = String::new();
    let mut dump = Dump { format, text };
    read(&mut dump, path);
    dump.text
}

/// Describes only the paths and the values of a world's nodes.
pub(crate) fn values(world: &World) -> String {
    let line = |node: &Node| {
        let values = node.properties().iter();
        let values = values.map(|property| {
            // A secret is sealed if its owner's place expires while the world is served.
            let mut sealed = node
                .dormant()
                .iter()
                .filter(|_| *property.value() == SEALED);
            let sealed = sealed.find(|kept| kept.path == property.path());
            let value = sealed.map_or(property.value(), |kept| &kept.value);
            format!(" {}={value:?}", property.path())
        });
        let path = json::path(world, node.id());
        format!("  {path}{}\n", values.collect::<String>())
    };
    let mut lines: Vec<_> = world.nodes().map(line).collect();
    lines.sort();
    lines.concat()
}

pub(crate) fn rooms_of_backup(file: &Path) -> Vec<StoredGroup> {
    let backup = ServiceBackup::decode(fs::read(file).unwrap().into()).unwrap();
    backup.groups.into_iter().filter(is_room).collect()
}

pub(crate) fn is_room(log: &StoredGroup) -> bool {
    log.group != GroupId::DIRECTORY
}

/// Returns a room's world after all entries of its log.
pub(crate) fn replay(log: &StoredGroup) -> World {
    let StoredSession { mut world, commits } = StoredSession::read(log).unwrap();
    for commit in commits {
        // A log has rejected entries too.
        let _ = world.apply(commit.log_index, &commit.entry, &mut Vec::new());
    }
    world
}

pub(crate) fn read_saved_world(file: &Path) -> World {
    let (_, parts) = BackupFile::parse(&fs::read(file).unwrap()).unwrap();
    read_snapshot(&parts).unwrap()
}

/// Returns the end of a recording. Opening it checks the digest of each update.
pub(crate) fn read_recording(file: &Path) -> Recording<File> {
    let mut recording = Recording::open(File::open(file).unwrap(), || false).unwrap();
    recording.seek(recording.end(), || false).unwrap();
    recording
}

// Files.
impl Dump {
    /// Describes the longest copy of each room.
    fn stores(&mut self, folders: &[impl AsRef<Path>]) {
        let mut logs = Vec::new();
        for folder in folders {
            let store = Store::salvage(folder.as_ref()).unwrap();
            assert!(store.standing.is_ok(), "{:?}", store.standing);
            let identity = &store.identity;
            put!(self, "{} of {}", identity.server, identity.cluster);
            for log in store.groups {
                let (group, first, last) = (log.group, log.snapshot.index.0, log.last().1.0);
                put!(self, "  {group}: snapshot at {first}, entries to {last}");
                logs.push(log);
            }
        }
        logs.sort_by_key(|log| (log.group, Reverse(log.last())));
        logs.dedup_by_key(|log| log.group);
        logs.retain(is_room);
        self.rooms(&logs);
    }

    fn backup(&mut self, file: &Path) {
        self.rooms(&rooms_of_backup(file));
    }

    fn rooms(&mut self, logs: &[StoredGroup]) {
        for log in logs {
            put!(self, "\n# {}", log.group);
            self.world(&replay(log));
        }
    }

    fn saved_world(&mut self, file: &Path) {
        self.world(&read_saved_world(file));
    }

    fn recording(&mut self, file: &Path) {
        let recording = read_recording(file);
        let (game, ending) = (&recording.description().game.name, recording.ending());
        let (start, end) = (recording.start().0, recording.end().0);
        put!(self, "{game} from {start} to {end}, {ending:?}");
        self.world(recording.state().world());
        for live in recording.state().values() {
            put!(
                self,
                "live {} of {}: {:?}",
                live.property,
                live.node,
                live.value
            );
        }
    }

    fn scene_rules(&mut self, file: &Path) {
        let rules = SceneRulesFile::parse(&fs::read_to_string(file).unwrap()).unwrap();
        put!(self, "balances {:?}", rules.balances);
        for opened in &rules.opened {
            put!(self, "opened {} at {}", opened.scene, opened.path);
        }
        for (file, scene) in &rules.scenes {
            put!(self, "scene {file} with the root {}", scene.name);
            for node in &scene.nodes {
                put!(self, "  node {} of {:?}", node.path, node.root);
                self.policy(node.policy);
                self.property_rules(&node.properties);
            }
            for spawner in &scene.spawners {
                let (path, scenes, parent) = (&spawner.path, &spawner.scenes, &spawner.spawn_path);
                put!(self, "  spawner {path} of {scenes:?} below {parent:?}");
                put!(self, "    {:?}", spawner.policy);
            }
            for section in &scene.player_data {
                put!(
                    self,
                    "  section {}, write {:?}",
                    section.name,
                    section.write
                );
                self.property_rules(&section.properties);
            }
        }
    }

    fn property_rules(&mut self, properties: &[PropertyRules]) {
        for property in properties {
            let (path, value, lane) = (&property.path, &property.value, property.lane);
            let typed = if property.is_typed { ", typed" } else { "" };
            put!(self, "    {path} = {value:?} ({lane:?}{typed})");
        }
    }
}

// Worlds.
impl Dump {
    fn world(&mut self, world: &World) {
        let (index, host, last) = (world.log_index(), world.host(), world.last_player());
        put!(self, "{index}, host {host}, last {last}");
        for (id, player) in world.players() {
            self.player(&player.entry(id));
            let (seq, spawns) = (player.last_seq(), player.last_spawn_counter());
            put!(self, "  last {seq}, last spawn {spawns}");
        }
        for (key, level) in world.levels() {
            let (name, number) = (level_name(world, key), level.round);
            put!(
                self,
                "level {name}: round {number}, authority {}",
                level.authority
            );
            if self.format >= CONTACTS {
                put!(
                    self,
                    "  referee {}, started {}",
                    level.referee,
                    level.is_started
                );
            }
        }
        for level in world.level_names() {
            put!(self, "level {} is in {:?}", level.name, level.file);
        }
        let mut nodes: Vec<_> = world.nodes().collect();
        nodes.sort_by_cached_key(|node| (json::path(world, node.id()), node.id()));
        for node in nodes {
            self.node(world, node);
        }
        for node in world.despawned() {
            let level = level_name(world, world.tombstone(node).unwrap().level);
            put!(self, "despawned {node} of {level}");
        }
        self.moderation(world);
        for stored in world.intents().stored() {
            match stored {
                StoredIntent::Open(intent, locks) => {
                    self.intent(&intent);
                    put!(
                        self,
                        "  locks {:x?}",
                        [locks.read, locks.written, locks.moved]
                    );
                }
                StoredIntent::Committed(id, rooms) => put!(self, "committed {id} with {rooms:?}"),
                StoredIntent::Shared(room, all) => put!(self, "{} shared with {room}", all.len()),
                _ => {}
            }
        }
    }

    fn player(&mut self, entry: &PlayerEntry) {
        let identity = entry.identity.map(|identity| identity.to_string());
        put!(
            self,
            "{} {:?}, identity {identity:?}",
            entry.player,
            entry.name
        );
        let (team, returns, roles) = (entry.team.0, entry.returns, &entry.roles);
        let flags = flags([
            ("hosts", entry.hosts),
            ("host rights", entry.host_rights),
            ("muted", entry.is_muted),
        ]);
        put!(
            self,
            "  team {team}, returns {returns}, roles {roles:?}{flags}"
        );
        if self.format >= CONTACTS {
            put!(self, "  {:?}", entry.presence);
        }
        if let Some(report) = &entry.whereabouts {
            let rounds = Vec::from_iter(report.scenes.iter().map(|scene| scene.round.number));
            put!(self, "  in {:?}, rounds {rounds:?}", report.level_file);
        }
    }

    fn node(&mut self, world: &World, node: &Node) {
        let entry = node.entry();
        put!(self, "{}", json::path(world, node.id()));
        self.spawn(&entry.spawn);
        let versions = Vec::from_iter(entry.versions.iter().map(|version| version.0));
        let round = match entry.round.number {
            Round::VACANT => "vacant".to_owned(),
            number => format!("round {number}"),
        };
        let flags = flags([
            ("gift", entry.is_gift),
            ("uninvited", world.uninvited().contains(&node.id())),
        ]);
        let level = level_name(world, entry.round.level);
        put!(self, "    versions {versions:?}, {round} of {level}{flags}");
        for dormant in node.dormant() {
            put!(self, "    {dormant:?}");
        }
        if let Some(home) = entry.moved_from {
            put!(self, "    moved from {home}");
        }
        if entry.simulator.player != PlayerId::SERVER {
            put!(self, "    simulated by {}", entry.simulator.player);
        }
        if self.format >= CONTACTS && entry.last_toucher != PlayerId::SERVER {
            put!(self, "    touched by {}", entry.last_toucher);
        }
        if let Some(audience) = &entry.audience {
            put!(
                self,
                "    shown to {:?}, {:?}",
                audience.players,
                audience.visibility
            );
        }
        if let Some(location) = entry.location {
            put!(self, "    located {location:?}");
        }
        if let Some(held) = &entry.attachment {
            held.mounts().for_each(|mount| self.mount(world, mount));
            put!(
                self,
                "    shared {}, travels {}",
                held.is_shared,
                held.travels
            );
        }
    }

    fn spawn(&mut self, spawn: &Spawn) {
        let origin = match spawn.origin {
            Origin::Scene { spawner, scene, .. } => format!("scene {scene} of {}", spawner.spawner),
            other => format!("{other:?}"),
        };
        put!(
            self,
            "    {}, {origin}, owner {}",
            spawn.node,
            spawn.owner.0
        );
        if spawn.origin.file() != SceneFile::UNKNOWN {
            put!(self, "    {:?}", spawn.origin.file());
        }
        self.policy(spawn.policy);
        for property in &spawn.properties {
            let lane = match property.lane {
                Lane::Confirmed => String::new(),
                lane => format!(" ({lane:?})"),
            };
            put!(self, "    {} = {:?}{lane}", property.path, property.value);
        }
    }

    fn policy(&mut self, policy: Policy) {
        if policy == Policy::default() {
            return;
        }
        let (write, call, transfer) = (policy.write, policy.call, policy.transfer);
        let (flags, saved) = (policy.flags(), policy.saved);
        put!(
            self,
            "    policy {write:?} {call:?} {transfer:?}, flags {flags:b}, saved {saved:x}"
        );
        if policy.visibility != Policy::default().visibility {
            put!(self, "    {:?}", policy.visibility);
        }
    }

    fn mount(&mut self, world: &World, mount: &Mount) {
        let holder = match mount.holder.anchor {
            NodeId::ROOT => String::new(),
            anchor => json::path(world, anchor),
        };
        let (kind, path, player) = (mount.kind, &mount.holder.path, mount.player);
        let flags = flags([("loose", mount.is_loose()), ("streamed", mount.is_streamed)]);
        put!(
            self,
            "    attached to {kind:?} {holder}:{path} by {player}{flags}"
        );
        put!(self, "      {:?} since {}", mount.offset, mount.since.0);
        if self.format >= CONTACTS {
            put!(
                self,
                "      {:?}, second hand {:x?}",
                mount.coupling,
                mount.second_hand
            );
        }
    }

    fn moderation(&mut self, world: &World) {
        for ban in world.bans() {
            let ClientMarks { identity, .. } = ban.target;
            let (name, identity) = (ban.name, identity.map(|identity| identity.to_string()));
            let (by, until, reason) = (ban.by, ban.until.0, ban.reason);
            put!(
                self,
                "ban of {name} {identity:?} by {by:?} until {until}: {reason}"
            );
        }
        for record in world.moderation().records() {
            match record {
                ModerationRecord::Departure(left) => {
                    put!(self, "{} left at {}", left.player.name, left.at.0);
                }
                ModerationRecord::Mute(player, mute) => {
                    put!(
                        self,
                        "mute of {player} by {:?} at {}",
                        mute.by,
                        mute.renewed_at.0
                    );
                }
                ModerationRecord::LastKick(at) => put!(self, "last kick at {}", at.0),
            }
        }
    }

    fn intent(&mut self, intent: &Intent) {
        put!(self, "open {}, by {}", intent.id, intent.part.rights.player);
        for step in &intent.part.transaction.steps {
            if let Mutation::Spawn(spawn) = step {
                put!(self, "  spawns {}", spawn.name);
                self.spawn(spawn);
            } else {
                put!(self, "  {step:?}");
            }
        }
        let RoomRole::Home { parts, .. } = &intent.role else {
            return put!(self, "  takes part with {:?}", intent.participants());
        };
        for part in parts {
            put!(self, "  asks {} for {:?}", part.room, part.operations);
            for node in part.scenes.iter().flat_map(|scene| &scene.nodes) {
                put!(self, "  sends {}", node.spawn.name);
                self.spawn(&node.spawn);
            }
        }
    }
}

fn level_name(world: &World, level: SceneKey) -> String {
    let name = world.level_name(level);
    name.map_or_else(|| format!("{:x}", level.0), str::to_owned)
}

fn flags<const N: usize>(all: [(&str, bool); N]) -> String {
    let set = all.into_iter().filter(|(_, is_set)| *is_set);
    set.flat_map(|(name, _)| [", ", name]).collect()
}
