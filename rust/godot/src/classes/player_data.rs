//! `SyncedPlayerData`: properties that are stored under the player's identity.

use godot::{classes::notify::NodeNotification, prelude::*};
use synced_client::player_data::SectionSpec;
use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    mutation::Lane,
    player_data::{MAX_SECTION_NAME_BYTES, MAX_SECTION_PROPERTIES, is_section_name, mirror_id},
    value::Value,
};
use synced_server_core::scene_rules::{PropertyRules, SectionRules};

use super::{access, context, driver, node::AccessValue, session::SyncedSession};
use crate::{
    engine::{
        directory::NodeDirectory,
        property::{PathFault, PropertyTarget},
        property_path::PropertyPath,
        variant,
    },
    scene::{player_data, report},
    state::{DataBinding, Urgency},
};

/// Stores properties of its parent as the player's own data, such as coins or an inventory.
///
/// Each player has its own values, and other players do not receive them. A dedicated server keeps
/// them under the player's identity, for all of its rooms. In a hosted game and without a session,
/// they are in a file on the device. The parent is usually an autoloaded scene.
///
/// Scripts read and assign the properties as usual. To change them together with the room, use
/// [method SyncedTransaction.add_to_player_data] and [method SyncedTransaction.set_player_data].
///
/// The settings of this node take effect when it enters the tree. Do not list its properties in a
/// [SyncedNode] too.
///
/// A section has at most 62 properties, whose values in the scene take at most 4 KiB. Assignments
/// are sent at most ten times per second, and changes take one round trip each.
/// [method SyncedSession.leave] waits for them, and quitting waits up to a second. During
/// [method SyncedSession.change_room], assignments follow into the next room, but transactions
/// fail.
///
/// On the device, a transaction is flushed to the disk before
/// [signal SyncedSession.mutation_confirmed], and an assignment within a quarter of a second. A
/// change that cannot be saved is undone, and reported as `not_saved`. Running instances of the
/// game see each other's changes, unless they have different profiles (see the option `identity` of
/// [method SyncedSession.connect_to_server]). A hosting game's confirmation does not wait for the
/// disk of a guest whose data it changes.
///
/// The environment variable `SYNCED_NODE_PLAYER_DATA` selects another folder for the file. The test
/// runner gives each player an empty one.
#[derive(GodotClass)]
#[class(tool, init, base = Node)]
pub(crate) struct SyncedPlayerData {
    /// The name under which the properties are stored: up to 32 lowercase letters, digits and
    /// underscores. Nodes with the same section share their values, and need the same settings.
    #[export]
    #[init(val = "progress".into())]
    section: GString,

    /// The names of the parent's properties that are stored. A new player has the scene's values.
    #[export]
    properties: PackedStringArray,

    /// Determines who can change the data.
    /// Owner: the player. Anyone: the player and the server. Server: only a game server or a
    /// hosting game, and not a player with the host role. Role: the server, and the player if it
    /// has [member required_role]. Mods can always change it. A dedicated server enforces this
    /// against a modified game only if it has your scene rules.
    #[export(enum = (Owner, Anyone, Server, Role))]
    #[var(get)]
    write_access: AccessValue,

    /// The role that the player needs if [member write_access] is Role.
    #[export]
    required_role: GString,

    base: Base<Node>,
}

#[godot_api]
impl SyncedPlayerData {
    /// Emitted when the properties have this player's values: after this node has entered the tree,
    /// in each room of a dedicated server, and after leaving that server.
    #[signal]
    fn loaded();

    /// Emitted when a property has got a value that this node's scripts have not assigned.
    #[signal]
    fn changed(property: GString);

    /// Emitted when an assignment is not stored, or the device cannot save what a hosting game has
    /// changed. Without a connection to this signal, an error is printed once.
    #[signal]
    fn write_rejected(code: GString, message: GString);

    /// Emitted in a game server and in a hosting game when [method get_player_value] can read the
    /// data of a player. That happens each time the player joins.
    #[signal]
    fn player_loaded(player_id: i64);

    // A generated getter returns `int`, which the editor help would show instead of the enum.
    #[func]
    fn get_write_access(&self) -> AccessValue {
        self.write_access
    }

    /// Returns `false` while the game is in a room of a dedicated server, and the values from that
    /// server have not arrived.
    #[func]
    fn is_loaded(&self) -> bool {
        let node = self.base().instance_id();
        context::state().with(|state| {
            let data = &state.player_data;
            data.binding_of(node)
                .is_some_and(|binding| data.section(binding.section()).is_loaded())
        })
    }

    /// Returns a property of a player's data. Only a game server and a hosting game can read that
    /// of other players. Prints an error and returns `null` before [signal player_loaded].
    #[func(gd_self)]
    fn get_player_value(this: Gd<Self>, player_id: i64, property: GString) -> Variant {
        match Self::find(&this, player_id, &property) {
            Ok(found) => variant::to_variant(&found.value, &NodeDirectory::default()),
            Err(fault) => {
                report::error(&this, &format!("get_player_value: {fault}"));
                Variant::nil()
            }
        }
    }
}

/// A property of a player's data, with the value that this game knows.
#[derive(Debug)]
pub(super) struct DataProperty {
    pub node: NodeId,
    pub property: PropertyId,
    pub value: Value,
    /// Whether the calling script still sees an earlier value.
    pub is_unshown: bool,
    /// This game's own property of that name.
    pub target: PropertyTarget,
}

impl SyncedPlayerData {
    /// Finds a property of a player, where 0 stands for this one. Runs scripts.
    pub(super) fn find(
        this: &Gd<Self>,
        player_id: i64,
        property: &GString,
    ) -> Result<DataProperty, String> {
        let (session, path) = (
            context::session(),
            PropertyPath::parse(&property.to_string()).canonical(),
        );
        session.ensure();
        player_data::take_assignments(&session);
        session.with(|state| {
            let (data, me) = (&state.player_data, state.connection.me());
            let binding = data.binding_of(this.instance_id_unchecked());
            let binding =
                binding.ok_or("the SyncedPlayerData is not in the tree, or has an error")?;
            let number = binding.section();
            let section = data.section(number);
            let SectionSpec {
                name, properties, ..
            } = section.spec();
            let index = properties.iter().position(|(listed, _)| *listed == path);
            let index =
                index.ok_or_else(|| format!("\"{path}\" is not in the list of properties"))?;
            let player = match u32::try_from(player_id).map(PlayerId) {
                Ok(PlayerId::SERVER) => me,
                Ok(player) if state.roster.players().contains_key(&player) => player,
                _ => return Err(format!("player {player_id} is not in the session")),
            };
            let (property, value) = if player != me {
                let mirror = data
                    .mirrors()
                    .get(player, name)
                    .filter(|mirror| mirror.is_loaded());
                mirror.and_then(|mirror| mirror.property(&path)).ok_or(
                    "only a game server or a hosting game has the data of another player, from \
                     the signal player_loaded on",
                )?
            } else if state.roster.is_game_server(me) {
                return Err("a game server has no data of its own. Pass a player's id".to_owned());
            } else if section.is_loaded() {
                (PropertyId(index as u8), section.value(index))
            } else {
                return Err(
                    "the server's values have not arrived. Wait for the signal loaded".to_owned(),
                );
            };
            Ok(DataProperty {
                node: mirror_id(player, name),
                property,
                value: value.clone(),
                is_unshown: player == me && data.is_unshown(number, index),
                target: binding.target(index).clone(),
            })
        })
    }

    /// Describes the section for the scene rules, or prints why it cannot.
    pub(super) fn rules(this: &Gd<Self>) -> Option<SectionRules> {
        let defined = Self::define(this).inspect_err(|fault| report::error(this, fault));
        let (
            SectionSpec {
                name,
                write,
                properties,
            },
            targets,
        ) = defined.ok()?;
        let rules = |((path, value), target): (_, PropertyTarget)| PropertyRules {
            path,
            lane: Lane::Confirmed,
            value: Some(value),
            is_typed: target.is_typed(),
        };
        Some(SectionRules {
            name,
            write,
            properties: properties.into_iter().zip(targets).map(rules).collect(),
        })
    }

    fn paths(&self) -> Vec<String> {
        let mut paths: Vec<_> = self
            .properties
            .as_slice()
            .iter()
            .map(|path| PropertyPath::parse(&path.to_string()).canonical())
            .collect();
        paths.sort_unstable();
        paths.dedup();
        paths
    }

    fn settings_fault(&self) -> Option<String> {
        if !is_section_name(&self.section.to_string()) {
            Some(format!(
                "Section must have 1 to {MAX_SECTION_NAME_BYTES} lowercase letters, digits and \
                 underscores."
            ))
        } else if !(1..=MAX_SECTION_PROPERTIES).contains(&self.properties.len()) {
            Some(format!(
                "Properties must list 1 to {MAX_SECTION_PROPERTIES} properties of the parent."
            ))
        } else {
            access::role_fault(&self.required_role).filter(|_| self.write_access.0 == access::ROLE)
        }
    }

    /// Returns the section, with the parent's present values as its defaults. Runs getters.
    fn define(this: &Gd<Self>) -> Result<(SectionSpec, Vec<PropertyTarget>), String> {
        let (mut spec, paths) = {
            let this = this.bind();
            this.settings_fault().map_or(Ok(()), Err)?;
            let write = access::access(this.write_access.0, &this.required_role);
            (
                SectionSpec {
                    name: this.section.to_string(),
                    write,
                    properties: Vec::new(),
                },
                this.paths(),
            )
        };
        let (parent, mut targets) = (
            this.get_parent().ok_or("The node needs a parent.")?,
            Vec::new(),
        );
        for path in paths {
            let target = PropertyTarget::resolve(&parent, &path)
                .map_err(|fault| format!("\"{path}\": {fault}"))?;
            let value = player_data::to_value(&target.get())
                .map_err(|fault| format!("\"{path}\": {fault}"))?;
            spec.properties.push((path, value));
            targets.push(target);
        }
        Ok((spec, targets))
    }

    fn enter(this: &Gd<Self>) -> Result<(), String> {
        let (session, (spec, targets)) = (context::session(), Self::define(this)?);
        driver::add_to_tree(&mut SyncedSession::singleton());
        let folder = SyncedSession::default_data_folder();
        let section = session.with(|state| state.player_data.open(spec, folder));
        let section = section.ok_or(
            "Another SyncedPlayerData has this section with other properties or another access. \
             Rename one of the sections.",
        )?;
        player_data::bind(
            &session,
            DataBinding::new(this.clone().upcast(), section, targets),
        );
        Ok(())
    }
}

#[godot_api]
impl INode for SyncedPlayerData {
    fn on_notification(&mut self, what: NodeNotification) {
        use NodeNotification::{APPLICATION_PAUSED, ENTER_TREE, EXIT_TREE};
        if !matches!(what, ENTER_TREE | EXIT_TREE | APPLICATION_PAUSED)
            || godot::init::is_editor_hint()
        {
            return;
        }
        let (this, session) = (self.to_gd(), context::session());
        // Setters and signals may call this node.
        let _reentrant = self.base_mut();
        if what == ENTER_TREE {
            return Self::enter(&this).unwrap_or_else(|fault| report::error(&this, &fault));
        }
        // The game may be quitting, and a headset ends a paused game without a further frame.
        player_data::send(&session, Urgency::Now);
        session.with(|state| {
            if let Some(channel) = state.connection.channel() {
                channel.flush();
            }
            match what {
                EXIT_TREE => state.player_data.unbind(this.instance_id_unchecked()),
                _ => state.player_data.finish_files(),
            }
        });
    }

    fn get_configuration_warnings(&self) -> PackedStringArray {
        let parent = self.base().get_parent();
        let faults = self.paths().into_iter().filter_map(|path| {
            let fault = PropertyTarget::resolve(parent.as_ref()?, &path).err()?;
            (fault != PathFault::OnlyAtRunTime).then(|| format!("\"{path}\": {fault}"))
        });
        self.settings_fault()
            .into_iter()
            .chain(faults)
            .map(|warning| GString::from(&warning))
            .collect()
    }
}
