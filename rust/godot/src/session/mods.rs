//! The game's mods. A host's server runs them, and a client uses them to predict its writes.

use godot::classes::FileAccess;
use synced_client::session::PredictedRules;
use synced_mods::{Mod, Rehearsal};
use synced_protocol::{
    id::PlayerId,
    mutation::{Rejection, Transaction},
};
use synced_server_core::{
    ModRules, RuleFactory, copies_of,
    scene_rules::{SceneRules, SceneRulesFile},
};
use synced_world::World;

/// The mods listed in the `mods` option, with their paths.
#[derive(Debug)]
pub(crate) struct GameMods(Vec<(String, Mod)>);

impl GameMods {
    /// # Errors
    /// Returns a message that names the mod that cannot be loaded, and the reason.
    pub(crate) fn load(paths: &[String]) -> Result<Self, String> {
        let paths = paths.iter();
        let mods: Result<_, _> = paths.map(|path| Ok((path.clone(), load(path)?))).collect();
        mods.map(Self)
    }

    /// Converts the mods to rules for this game's server.
    pub(crate) fn into_rules(self) -> RuleFactory {
        let mods = self.0.into_iter();
        let rules = mods.map(|(path, game_mod)| ModRules::new(path, game_mod));
        copies_of(rules.collect())
    }

    /// Converts the mods to a predictor, for a client whose server runs the same mods.
    pub(crate) fn into_prediction(self) -> Option<Box<dyn PredictedRules>> {
        (!self.0.is_empty()).then(|| Box::new(self) as _)
    }
}

impl PredictedRules for GameMods {
    fn decide(
        &mut self,
        world: &World,
        player: PlayerId,
        transaction: &mut Transaction,
    ) -> Option<Result<(), Rejection>> {
        for (_, game_mod) in &mut self.0 {
            let decision = game_mod.decide(world, player, transaction, &mut Rehearsal::default());
            if decision.used.has_drawn {
                return None;
            }
            if let Err(reason) = decision.verdict.as_result() {
                return Some(Err(reason));
            }
        }
        Some(Ok(()))
    }
}

/// Reads the file of the `scene_rules` option, without which mods cannot spawn.
///
/// # Errors
/// Returns a message that names the file and the reason.
pub(crate) fn load_scene_rules(path: &str) -> Result<SceneRules, String> {
    let file = FileAccess::get_file_as_bytes(path);
    let parsed = match file.as_slice() {
        [] => Err(
            "the file cannot be read: check that it exists and is included in the export"
                .to_owned(),
        ),
        text => SceneRulesFile::parse(&String::from_utf8_lossy(text)),
    };
    parsed
        .map(SceneRules::new)
        .map_err(|fault| format!("the scene rules \"{path}\": {fault}"))
}

fn load(path: &str) -> Result<Mod, String> {
    let file = FileAccess::get_file_as_bytes(path);
    if file.is_empty() {
        let fault = FileAccess::get_open_error();
        return Err(format!(
            "the mod \"{path}\" cannot be read ({fault:?}): check that the file exists and is \
             included in the export's non-resource files"
        ));
    }
    Mod::load(file.as_slice()).map_err(|fault| format!("the mod \"{path}\": {fault}"))
}
