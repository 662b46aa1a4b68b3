//! `SyncedNode`: who sees the node.

use std::mem;

use godot::{classes::Node, prelude::*};
use synced_protocol::{
    id::{PlayerId, PropertyId},
    limits::{MAX_LISTED_PLAYERS, MAX_PROPERTIES, MAX_ROLE_BYTES},
    mutation::Lane,
    short_text::Role,
    value::Value,
    view::{Audience, Team, Visibility, VisibilityChange},
};
use synced_scene::SessionQueries;

use super::SyncedNode;
use crate::{
    classes::{context, handles},
    engine::property_path::PropertyPath,
    scene::report,
    send::visibility::{self, ChangeStatus, to_centimeters},
};

#[godot_api(secondary)]
impl SyncedNode {
    /// Shows the node to a player although [member public_visibility] is `false`, or stops doing
    /// so. A `player_id` of `0` sets [member public_visibility] instead. Only the node's authority
    /// can call this.
    /// ```gdscript
    /// func show_only_to(player_id: int) -> void:
    ///     $SyncedNode.public_visibility = false
    ///     $SyncedNode.set_visibility_for(player_id, true)
    /// ```
    #[func]
    fn set_visibility_for(&mut self, player_id: i64, visible: bool) {
        let api = "set_visibility_for";
        match u32::try_from(player_id).map(PlayerId) {
            Ok(PlayerId::SERVER) => self.change(api, VisibilityChange::Public(visible)),
            Ok(_)
                if visible
                    && self.visibility.players.len() >= MAX_LISTED_PLAYERS
                    && !self.get_visibility_for(player_id) =>
            {
                self.refuse(
                    api,
                    &format!("at most {MAX_LISTED_PLAYERS} players can be listed. Use a team"),
                );
            }
            Ok(_) if !visible && self.public_visibility && !self.get_visibility_for(player_id) => {
                let fault = "everyone sees a public node. Set public_visibility to false, and \
                    list the players who may see it";
                report::error(&self.to_gd(), &format!("{api}: {fault}"));
            }
            Ok(player) => self.change(api, VisibilityChange::Player(player, visible)),
            Err(_) => self.refuse(api, &format!("{player_id} is not a valid player id")),
        }
    }

    /// Returns the value that [method set_visibility_for] has set for a player, or
    /// [member public_visibility] if `player_id` is `0`. A player may also see the node for another
    /// reason, such as owning it.
    #[func]
    fn get_visibility_for(&self, player_id: i64) -> bool {
        match u32::try_from(player_id).map(PlayerId) {
            Ok(PlayerId::SERVER) => self.public_visibility,
            player => player.is_ok_and(|player| self.visibility.players.contains(&player)),
        }
    }

    /// Returns `false` while the node is outside this player's view. Its root is then hidden, and
    /// its properties are neither sent nor received. Also returns `false` once this player has
    /// called [method despawn], unless that is rejected. Otherwise returns `true`, also without a
    /// session.
    #[func]
    fn is_in_view(&self) -> bool {
        let is_gone = |id| {
            context::session().with(|state| state.lives.is_hidden(id) || state.is_despawning(id))
        };
        !self.is_despawned && !self.id.is_some_and(is_gone)
    }
}

impl SyncedNode {
    /// Applies a change that a script or the inspector has made.
    pub(super) fn change(&mut self, api: &str, change: VisibilityChange) {
        let mut audience = self.audience();
        audience.apply(change);
        if audience == self.audience() {
            return;
        }
        if self.is_running() || matches!(change, VisibilityChange::Player(..)) {
            let node = handles::node(&self.to_gd());
            // The guard lets the session and the game's getters use this node meanwhile.
            let guard = self.base_mut();
            let status = visibility::change(&context::session(), &node, api, change);
            drop(guard);
            match status {
                ChangeStatus::Proposed => {}
                ChangeStatus::Unsent => {
                    self.visibility
                        .unsent
                        .retain(|earlier| !is_overridden(*earlier, change));
                    self.visibility.unsent.push(change);
                }
                ChangeStatus::Refused => return,
            }
        }
        self.show_audience(audience);
    }

    pub(super) fn refuse(&self, api: &str, fault: &str) {
        report::error(&self.to_gd(), &format!("{api}: {fault}"));
    }

    /// Whether a setting that cannot change at run time may still be set. Reports an error if not.
    pub(super) fn may_author(&self, api: &str) -> bool {
        if self.is_running() {
            self.refuse(api, "it cannot change at run time. Set it in the inspector");
        }
        !self.is_running()
    }

    const fn is_running(&self) -> bool {
        self.visibility.authored.is_some()
    }

    /// Takes the present settings as those of the scene, unless that has been done before.
    pub(super) fn finish_authoring(&mut self) {
        let present = self.audience().visibility;
        self.visibility.authored.get_or_insert(present);
    }

    /// The settings of the scene. `properties` are the synced properties, in the order of their
    /// ids.
    pub(super) fn authored_visibility(&self, properties: &[(String, Lane)]) -> Visibility {
        let role = (!self.visibility_role.is_empty())
            .then(|| Role::new(&self.visibility_role.to_string()));
        let indices = self
            .owner_only_paths()
            .filter_map(|path| owner_only_index(properties, &path).ok());
        Visibility {
            role,
            owner_only: indices.fold(0, |mask, index| mask | 1 << index),
            ..self
                .visibility
                .authored
                .unwrap_or_else(|| self.audience().visibility)
        }
    }

    /// Returns a message for each setting that cannot take effect.
    pub(super) fn visibility_faults(
        &self,
        root: &Gd<Node>,
        properties: &[(String, Lane)],
    ) -> Vec<String> {
        let paths = self.owner_only_paths();
        let mut faults: Vec<_> = paths
            .filter_map(|path| owner_only_index(properties, &path).err())
            .collect();
        if self.visibility_radius > 0.0 && !root.is_class("Node3D") && !root.is_class("Node2D") {
            faults.push(
                "Visibility Radius needs a root with a position. Use a Node3D or a Node2D, or \
                 set it to 0"
                    .to_owned(),
            );
        }
        if self.visibility_role.to_string().len() > MAX_ROLE_BYTES {
            faults.push(format!(
                "Visibility Role is longer than {MAX_ROLE_BYTES} bytes"
            ));
        }
        faults
    }

    /// Returns a message if a setting that looks like a restriction restricts nothing.
    pub(super) fn visibility_warning(&self) -> Option<String> {
        let names_viewers = self.visibility_team != 0 || !self.visibility_role.is_empty();
        (names_viewers && self.public_visibility).then(|| {
            "Everyone sees this node, whatever its Visibility Team and Visibility Role. Disable \
             Public Visibility."
                .to_owned()
        })
    }

    fn owner_only_paths(&self) -> impl Iterator<Item = String> {
        let paths = self.owner_only_properties.as_slice().iter();
        paths.map(|path| PropertyPath::parse(&path.to_string()).canonical())
    }

    /// The present values of the settings that can change at run time.
    pub(crate) fn audience(&self) -> Audience {
        let visibility = Visibility {
            is_public: self.public_visibility,
            team: Team(self.visibility_team as u8),
            radius_cm: to_centimeters(self.visibility_radius),
            ..Visibility::OPEN
        };
        Audience {
            visibility,
            players: self.visibility.players.clone(),
        }
    }

    pub(crate) fn show_audience(
        &mut self,
        Audience {
            visibility,
            players,
        }: Audience,
    ) {
        self.public_visibility = visibility.is_public;
        self.visibility_team = i64::from(visibility.team.0);
        self.visibility_radius = f64::from(visibility.radius_cm) / 100.0;
        self.visibility.players = players;
    }

    pub(crate) fn take_unsent(&mut self) -> Vec<VisibilityChange> {
        mem::take(&mut self.visibility.unsent)
    }

    pub(crate) fn lacks_own_values(&self) -> bool {
        let has_secrets = !self.public_visibility || !self.owner_only_properties.is_empty();
        self.visibility.own_values.is_none() && has_secrets
    }

    pub(crate) fn keep_own_values(&mut self, values: Vec<(PropertyId, Value)>) {
        self.visibility.own_values = Some(values);
    }

    pub(crate) fn own_value(&self, property: PropertyId) -> Option<Value> {
        let mut values = self.visibility.own_values.iter().flatten();
        values
            .find(|(id, _)| *id == property)
            .map(|(_, value)| value.clone())
    }
}

fn owner_only_index(properties: &[(String, Lane)], path: &str) -> Result<usize, String> {
    let mut listed = properties.iter().take(MAX_PROPERTIES).enumerate();
    match listed.find(|(_, (listed, _))| listed == path) {
        Some((_, (_, Lane::Body))) => Err(format!(
            "\"{path}\" cannot be owner-only, because every player simulates the body. Hide the \
             whole node instead"
        )),
        Some((index, _)) => Ok(index),
        None => Err(format!(
            "\"{path}\" is in Owner Only Properties, but is not synced. Check its spelling, or \
             add it to the synced properties"
        )),
    }
}

fn is_overridden(earlier: VisibilityChange, later: VisibilityChange) -> bool {
    match (earlier, later) {
        (VisibilityChange::Player(one, _), VisibilityChange::Player(other, _)) => one == other,
        _ => mem::discriminant(&earlier) == mem::discriminant(&later),
    }
}
