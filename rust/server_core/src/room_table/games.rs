//! The scene rules and mods of each game that a server carries.

use std::fmt;

use synced_protocol::message::Game;

use crate::room::{
    Room,
    io::RoomIo,
    rules::{game_rules::RuleFactory, scene_rules::SceneRules},
};

#[derive(Default)]
pub(crate) struct Games {
    scenes: Vec<(Game, SceneRules)>,
    rules: Vec<(Game, RuleFactory)>,
}

impl fmt::Debug for Games {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Games").finish_non_exhaustive()
    }
}

impl Games {
    pub(crate) fn set_scenes(&mut self, game: &Game, scenes: SceneRules) {
        self.scenes.retain(|(other, _)| other != game);
        self.scenes.push((game.clone(), scenes));
    }

    pub(crate) fn set_rules(&mut self, game: &Game, rules: RuleFactory) {
        self.rules.retain(|(other, _)| other != game);
        self.rules.push((game.clone(), rules));
    }

    /// Gives a room the scene rules of its game, if that has any.
    pub(crate) fn apply_scenes(&self, room: &mut Room, io: &mut RoomIo<'_>) {
        if let Some((_, scenes)) = self.scenes.iter().find(|(game, _)| game == io.game()) {
            room.set_scene_rules(scenes.clone(), io);
        }
    }

    /// Gives a room its own instance of its game's rules, if that has any.
    pub(crate) fn apply_rules(&self, room: &mut Room, io: &RoomIo<'_>) {
        if let Some((_, create)) = self.rules.iter().find(|(game, _)| game == io.game()) {
            room.set_rules(io.now, create());
        }
    }
}
