//! Updates a saved world to the scenes of a newer version of the game.

use std::collections::{BTreeMap, BTreeSet};

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{ClientSeq, NodeId, PlayerId},
    limits::{MAX_TRANSACTION_STEPS, Sizes},
    message::{Change, LogEntry},
    mutation::{Limit, Mutation, OnOwnerLeft, Origin, Rejection, Reshape, Transaction},
    replica,
    scene_file::{LevelName, SceneFile},
    versions::Format,
    view::Sight,
};
use synced_world::{Node, ShapeChange, World, plan_reshape};

use super::{NodeRules, PropertyRules, SceneRules};

/// Why an update waits while the servers write a format without dormant values.
const NOT_FINALIZED: &str =
    "the update would lose values until the operator runs `synced maintenance finalize`";

/// What it takes to give the nodes of a world the settings and properties of their scenes.
#[derive(Debug, Default)]
pub struct WorldUpdate {
    transactions: Vec<Transaction>,
    /// The encoded size and the memory of the last transaction, in bytes.
    last_size: (usize, usize),
    /// The number of nodes that each line applies to, by the line and whether it is a warning.
    lines: BTreeMap<(String, bool), usize>,
    unknown: usize,
    format: Format,
}

impl WorldUpdate {
    /// Compares each node of `world` with its scene.
    #[must_use]
    pub fn plan(scenes: &SceneRules, world: &World) -> Self {
        let mut scenes = scenes.clone();
        scenes.adapt_to(world);
        Self::plan_in(Format::NEWEST, &scenes, world)
    }

    /// Like [`Self::plan`], for servers that write `format`. The rules must be
    /// [adapted](SceneRules::adapt_to) to the world.
    pub(crate) fn plan_in(format: Format, scenes: &SceneRules, world: &World) -> Self {
        let mut update = Self {
            unknown: world.nodes().len(),
            format,
            ..Self::default()
        };
        let mut trial = None;
        let mut compare = |id: NodeId, rules: &NodeRules| {
            let Some(node) = world.node(id) else { return };
            update.unknown = update.unknown.saturating_sub(1);
            let new_file = new_file(node, scenes).filter(|_| format.includes(24));
            if let Some(reshape) = reshape_of(node, new_file, rules) {
                update.add(node, reshape, trial.get_or_insert_with(|| world.clone()));
            }
        };
        for node in world.nodes() {
            let id = node.id();
            match node.origin() {
                Origin::Authored => {
                    if let Some(declared) = scenes.declared.get(&id) {
                        compare(id, &declared.rules);
                    }
                }
                origin if let Some(top) = origin.taken_from() => {
                    let root = scenes.declared.get(&top).map(|declared| &declared.root);
                    for former in root.into_iter().flat_map(|root| scenes.nodes_below(root)) {
                        let now = if former == top {
                            id
                        } else {
                            former.as_part_of(id)
                        };
                        compare(now, &scenes.declared[&former].rules);
                    }
                }
                origin @ Origin::Scene { .. } => {
                    if let Some([root, parts @ ..]) = scenes.spawnable(origin) {
                        compare(id, root);
                        for part in parts {
                            compare(NodeId::derived(id, &part.path), part);
                        }
                    }
                }
                Origin::Part | Origin::PlayerData => {}
            }
        }
        for node in world.nodes().filter(|node| scenes.is_dormant(world, node)) {
            let line = format!("{}: was removed, and stays dormant", label(world, node));
            update.count(line, true);
        }
        if format.includes(24) {
            update.name_levels(scenes, world);
        }
        update
    }

    /// Records the files of the levels that have nodes, before a later version can rename them.
    fn name_levels(&mut self, scenes: &SceneRules, world: &World) {
        let mut used = BTreeSet::from_iter(world.used_level_names());
        for level in scenes
            .levels()
            .filter(|level| used.remove(level.name.as_str()))
        {
            let has_file = |known: &LevelName| {
                known.name == level.name && known.file.updated(level.file, false) == known.file
            };
            if !world.level_names().iter().any(has_file) {
                self.transactions.push(Mutation::NameLevel(level).into());
            }
        }
    }

    /// Returns one line for each change. The instances of a spawned scene share their lines.
    pub fn lines(&self) -> impl Iterator<Item = String> {
        self.lines.iter().map(|((line, _), count)| match count {
            1 => line.clone(),
            count => format!("{line} ({count} instances)"),
        })
    }

    /// The number of nodes that are in none of the scenes, and stay as they are.
    #[must_use]
    pub const fn unknown_nodes(&self) -> usize {
        self.unknown
    }

    /// Logs the changes, and returns the transactions that make them.
    pub(crate) fn carry_out(self) -> Vec<Transaction> {
        for (line, (_, is_warning)) in self.lines().zip(self.lines.keys()) {
            log(&line, *is_warning);
        }
        self.transactions
    }

    /// Adds a step if it succeeds in `trial`, because a failure would reject the other steps of its
    /// transaction too.
    fn add(&mut self, node: &Node, reshape: Reshape, trial: &mut World) {
        let (label, changes) = (label(trial, node), ShapeChange::list(node, &reshape));
        if would_lose_values(&changes, self.format) {
            return self.count(format!("{label}: {NOT_FINALIZED}"), true);
        }
        let step = Mutation::Reshape(reshape);
        let (bytes, memory_bytes) = match try_step(&step, trial) {
            Ok(size) => size,
            Err(reason) => {
                return self.count(format!("{label}: cannot be updated: {reason}"), true);
            }
        };
        for change in changes {
            self.count(format!("{label}: {change}"), change.displaces_value());
        }
        let total = (self.last_size.0 + bytes, self.last_size.1 + memory_bytes);
        match self.transactions.last_mut() {
            Some(last) if last.steps.len() < MAX_TRANSACTION_STEPS && fits_entry(total) => {
                last.steps.push(step);
                self.last_size = total;
            }
            _ => {
                self.transactions.push(step.into());
                self.last_size = (bytes, memory_bytes);
            }
        }
    }

    fn count(&mut self, line: String, is_warning: bool) {
        *self.lines.entry((line, is_warning)).or_default() += 1;
    }
}

/// Refuses the reshapes that would drop a value, because `format` has no dormant ones.
pub(in crate::room) fn check_reshapes(
    world: &World,
    player: PlayerId,
    transaction: &Transaction,
    format: Format,
) -> Result<(), Rejection> {
    for step in transaction.steps.iter().filter(|_| !format.includes(24)) {
        if let Mutation::Reshape(reshape) = step
            && world.acts_as_server(player)
            && let Some(node) = world.node(reshape.node)
            && world.sight(player, reshape.node) != Sight::Hidden
            && would_lose_values(&ShapeChange::list(node, reshape), format)
        {
            log(&format!("{}: {NOT_FINALIZED}", label(world, node)), true);
            return Err(Rejection::against_rules(NOT_FINALIZED));
        }
    }
    Ok(())
}

fn would_lose_values(changes: &[ShapeChange], format: Format) -> bool {
    !format.includes(24) && changes.iter().any(ShapeChange::displaces_value)
}

/// Logs the changes of the reshapes that a player with the server's rights has proposed.
pub(crate) fn log_proposed(world: &World, player: PlayerId, transaction: &Transaction) {
    for step in &transaction.steps {
        if let Mutation::Reshape(reshape) = step
            && world.acts_as_server(player)
            && let Some(node) = world.node(reshape.node)
        {
            for change in ShapeChange::list(node, reshape) {
                log(
                    &format!("{}: {change}", label(world, node)),
                    change.displaces_value(),
                );
            }
        }
    }
}

fn log(line: &str, is_warning: bool) {
    if is_warning {
        tracing::warn!(target: "update", "world update: {line}");
    } else {
        tracing::info!(target: "update", "world update: {line}");
    }
}

/// Returns the file that a spawned scene must record. One that ends with a player is never saved.
fn new_file(node: &Node, scenes: &SceneRules) -> Option<SceneFile> {
    let (listed, stored) = (scenes.listed(node.origin())?, node.origin().file());
    let file = stored.updated(listed.file, listed.has_spawners);
    let lasts =
        node.policy().on_owner_left == OnOwnerLeft::Release || node.owner() == PlayerId::SERVER;
    (lasts && file != stored).then_some(file)
}

fn reshape_of(node: &Node, new_file: Option<SceneFile>, rules: &NodeRules) -> Option<Reshape> {
    let stored = node
        .properties()
        .iter()
        .map(|property| (property.path(), property.lane(), property.value()));
    let scene = rules.properties.iter().map(PropertyRules::in_scene);
    plan_reshape(
        (node.id(), new_file),
        node.policy(),
        stored,
        rules.policy,
        scene,
    )
}

/// Applies a step to `trial`. Returns its encoded size and its memory, in bytes.
fn try_step(step: &Mutation, trial: &mut World) -> Result<(usize, usize), Rejection> {
    let transaction = Transaction::from(step.clone());
    let memory_bytes = transaction.memory_bytes();
    let entry = LogEntry::new(
        HlcTimestamp::default(),
        Change::Transaction {
            player: PlayerId::SERVER,
            seq: ClientSeq::default(),
            transaction,
        },
    );
    let size = replica::encode(Format::NEWEST, &entry)
        .ok()
        .map(|encoded| (encoded.len(), memory_bytes));
    let size = size
        .filter(|(bytes, memory_bytes)| {
            Sizes::of(Format::NEWEST)
                .mutation
                .holds(*bytes, *memory_bytes)
        })
        .ok_or(Rejection::TooLarge(Limit::MutationBytes))?;
    trial
        .apply(trial.log_index().next(), &entry, &mut Vec::new())
        .map(|_| size)
}

/// Whether several steps may share an entry of any format.
const fn fits_entry((bytes, memory_bytes): (usize, usize)) -> bool {
    Sizes::SMALL.mutation.holds(bytes, memory_bytes)
}

/// Names a node in the log: by its path, which starts at the root of a spawned scene if the node is
/// in one. That root is named without the numbers that distinguish its instances.
fn label(world: &World, node: &Node) -> String {
    let mut names = Vec::new();
    for node in std::iter::successors(Some(node), |node| world.node(node.parent().anchor)) {
        if let Origin::Scene { .. } = node.origin() {
            names.extend(node.name().rsplitn(3, '_').last());
            break;
        }
        names.extend([node.name(), &node.parent().path]);
    }
    names.retain(|name| !name.is_empty());
    names.reverse();
    names.join("/").escape_debug().to_string()
}
