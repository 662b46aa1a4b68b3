//! `synced mod test`: replays a saved session through a mod.

use std::{
    fmt::{self, Write as _},
    fs,
    path::Path,
};

use synced_mods::{Mod, Rehearsal, Verdict};
use synced_protocol::{
    id::{GroupId, PlayerId},
    intent::{Intent, Record},
    message::{Change, Commit},
    mutation::{Mutation, Transaction},
    room::RoomCode,
    store::StoredGroup,
};
use synced_server_core::{StoredSession, find_stored_room};
use synced_storage::{StorageError, Store};
use synced_world::{Player, World};

use super::{build::build, language::Language};
use crate::{exit::Failure, output};

/// Counts a mod's verdicts over a session.
#[derive(Debug, Default)]
struct Tally {
    asked: u64,
    changed: u64,
    rejected: u64,
    failed: u64,
    /// The instruction count of the most expensive decision.
    instructions_max: u64,
}

/// Prints each change that the mod would have rejected or modified, followed by a summary.
///
/// # Errors
/// Fails if the mod or the world cannot be read, or if the mod fails on a change.
pub(super) fn test(file: &Path, world_dir: &Path, room: Option<RoomCode>) -> Result<(), Failure> {
    let built = match Language::of(file) {
        Ok(_) => build(file, None)?,
        Err(_) => file.to_owned(),
    };
    let bytes = fs::read(&built).map_err(|error| Failure::in_mod(&built, error))?;
    let mut game_mod = Mod::load(&bytes).map_err(|error| Failure::in_mod(file, error))?;
    let kept = Store::salvage(world_dir).map_err(|error| match error {
        StorageError::NotCreated(folder) => Failure::configuration(format_args!(
            "--world-dir: {} contains no saved session; pass the server's world_dir, or pass \
             its data_dir with --directory",
            folder.display()
        )),
        error => Failure::storage(error),
    })?;
    let group = log_of(room, kept.groups).map_err(|error| damaged(world_dir, error))?;
    let StoredSession { mut world, commits } =
        StoredSession::read(&committed(group)).map_err(|error| damaged(world_dir, error))?;
    let mut tally = Tally::default();
    for Commit { log_index, entry } in commits {
        let mut ask = |world: &World, player, transaction| {
            let text = tally.ask(&mut game_mod, world, player, transaction);
            if text.is_empty() {
                return Ok(());
            }
            let name = world
                .player(player)
                .map(Player::name)
                .filter(|_| player != PlayerId::VISITOR)
                .unwrap_or("somebody");
            output::print(&format!(
                "{log_index}, {name}: {}{text}\n",
                describe(world, transaction)
            ))
        };
        match &entry.change {
            Change::Transaction {
                player,
                transaction,
                ..
            } if *player != PlayerId::SERVER => ask(&world, *player, transaction)?,
            Change::BetweenRooms(record) => {
                if let Record::Prepare(Intent { part, .. }) = &**record
                    && !part.transaction.steps.is_empty()
                {
                    world.with_visitor(&part.rights, |world| {
                        ask(world, part.rights.player, &part.transaction)
                    })?;
                }
            }
            _ => {}
        }
        // Entries that were rejected originally are rejected again.
        let _ = world.apply(log_index, &entry, &mut Vec::new());
    }
    output::print(&format!("{tally}\n"))?;
    if tally.failed > 0 {
        return Err(Failure::in_mod(
            file,
            format_args!("the mod failed on {} changes, see above", tally.failed),
        ));
    }
    Ok(())
}

/// Finds the log of a room, or of the default room.
fn log_of(code: Option<RoomCode>, groups: Vec<StoredGroup>) -> Result<StoredGroup, String> {
    let mut id = GroupId::DEFAULT_ROOM;
    if let Some(code) = code {
        let found = find_stored_room(&groups, code).map_err(|error| error.to_string())?;
        id = found.ok_or_else(|| format!("no room has the code {code}"))?;
    }
    let log = groups.into_iter().find(|group| group.group == id);
    log.ok_or_else(|| "the folder has no intact log of this room".to_owned())
}

/// Drops the uncommitted entries of a log.
fn committed(mut group: StoredGroup) -> StoredGroup {
    let committed = group.hard_state.committed;
    group.entries.retain(|entry| entry.index <= committed);
    group
}

fn damaged(folder: &Path, what: impl fmt::Display) -> Failure {
    Failure::storage(format_args!("{}: {what}", folder.display()))
}

impl Tally {
    /// Runs the mod on a transaction. Returns the mod's output, and its verdict unless the
    /// transaction passes unchanged.
    fn ask(
        &mut self,
        game_mod: &mut Mod,
        world: &World,
        player: PlayerId,
        transaction: &Transaction,
    ) -> String {
        let mut decided = transaction.clone();
        let decision = game_mod.decide(world, player, &mut decided, &mut Rehearsal(self.asked));
        self.asked += 1;
        self.instructions_max = self.instructions_max.max(decision.used.instructions);
        let mut text = match decision.verdict {
            Verdict::Allowed if decided == *transaction => String::new(),
            Verdict::Allowed => {
                self.changed += 1;
                format!("\n    becomes {}", describe(world, &decided))
            }
            Verdict::Rejected(reason) => {
                self.rejected += 1;
                format!("\n    is rejected: {reason}")
            }
            Verdict::Failed(fault) => {
                self.failed += 1;
                format!("\n    the mod failed: {fault}")
            }
        };
        for line in decision.used.printed.lines() {
            text.push_str("\n    prints: ");
            text.push_str(line);
        }
        text
    }
}

impl fmt::Display for Tally {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(
            f,
            "{} changes by players: {} rejected, {} modified, {} failed; the most expensive \
             decision took {} instructions",
            self.asked, self.rejected, self.changed, self.failed, self.instructions_max
        )
    }
}

/// Summarizes a transaction.
fn describe(world: &World, transaction: &Transaction) -> String {
    let mut text = String::new();
    for (index, mutation) in transaction.steps.iter().enumerate() {
        if index > 0 {
            text.push_str(", ");
        }
        describe_mutation(world, mutation, &mut text);
    }
    text
}

fn describe_mutation(world: &World, mutation: &Mutation, text: &mut String) {
    let name = |id| {
        world
            .node(id)
            .map_or("a despawned node", |node| node.name())
    };
    // Writing to a String does not fail.
    let _ = match mutation {
        Mutation::Spawn(spawn) => write!(text, "spawns {}", spawn.name),
        Mutation::Despawn { node } => write!(text, "despawns {}", name(*node)),
        Mutation::Reparent { node, .. } => write!(text, "moves {} to another parent", name(*node)),
        Mutation::SetProperties { node, properties } => {
            for (index, (property, value)) in properties.iter().enumerate() {
                let path = world
                    .node(*node)
                    .and_then(|node| node.property(*property))
                    .map_or("?", |property| property.path());
                let comma = if index > 0 { ", " } else { "" };
                let _ = write!(text, "{comma}{}.{path} = {value:?}", name(*node));
            }
            Ok(())
        }
        Mutation::TransferOwnership { node, to } => write!(text, "gives {} to {to}", name(*node)),
        Mutation::Call { node, method, .. } => write!(text, "calls {}.{method}()", name(*node)),
        Mutation::Add(addition) => write!(text, "adds to {}", name(addition.node)),
        Mutation::Simulate { .. } => write!(text, "simulates bodies"),
        Mutation::SetVisibility { node, .. } => write!(text, "changes who sees {}", name(*node)),
        Mutation::SetMuted {
            player,
            is_muted: true,
        } => write!(text, "mutes {player}"),
        Mutation::SetMuted { player, .. } => write!(text, "unmutes {player}"),
        Mutation::Kick { player, .. } => write!(text, "kicks {player}"),
        Mutation::SetDormant { node, .. } => write!(text, "sets dormant values of {}", name(*node)),
        Mutation::Note(_) => write!(text, "has a note for the leader"),
        Mutation::NameLevel(level) => write!(text, "names the level {:?}", level.name),
        Mutation::Unban { .. } => write!(text, "lifts bans"),
        Mutation::SetTeam { player, team } => write!(text, "puts {player} in team {}", team.0),
        Mutation::Attach { node, .. } => write!(text, "attaches {}", name(*node)),
        Mutation::Detach { node, .. } => write!(text, "detaches {}", name(*node)),
        Mutation::Contact(_) => write!(text, "reports a contact"),
        Mutation::Locate { .. } => write!(text, "reports locations"),
        Mutation::EndRound(_) => write!(text, "restarts a level"),
        Mutation::SetWhereabouts(_) => write!(text, "reports its level"),
        Mutation::EndScene { .. } => write!(text, "ends a scene"),
        Mutation::InRoom(part) => write!(text, "changes the room {:?}", part.room),
        Mutation::Reshape(reshape) => write!(text, "reshapes {}", name(reshape.node)),
    };
}
