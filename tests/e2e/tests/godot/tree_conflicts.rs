//! Players who reparent, despawn and free nodes before they have received another player's
//! conflicting change. The simulator's plan `trees` plays the conflicts that need no engine.

use std::fs;

use synced_harness::{
    Failure, Outcome,
    game_session::{GameSession, wait_for_same_tree},
    lockstep::in_lockstep,
    player::Player,
};

/// Ann owns the spawned nodes `a` and `a2`, and Ben owns `b` and `b2`.
struct Conflict {
    session: GameSession,
    ann: Player,
    ben: Player,
}

impl Conflict {
    fn begin(name: &str) -> Outcome<Self> {
        let session = GameSession::begin(name)?;
        let [mut ann, mut ben] = session.join_all(["ann", "ben"], "things")?;
        for (player, labels) in [(&mut ann, ["a", "a2"]), (&mut ben, ["b", "b2"])] {
            player.run(&format!(
                "for label in {labels:?}: spawner().spawn(\"res://things/thing.tscn\", {{label = \
                 label}})"
            ))?;
        }
        for player in [&mut ann, &mut ben] {
            player.until("labelled(\"a\").size() == 2 and labelled(\"b\").size() == 2")?;
        }
        Ok(Self { session, ann, ben })
    }

    /// Stalls one of Ann's frames until Ben's change is confirmed. Ann makes her change at the end
    /// of that frame.
    fn ben_is_first(&mut self, ben: &str, ann: &str) -> Outcome {
        let file = self.session.folder().join("ben-is-done");
        self.ann
            .run(&format!("stall_until({file:?}, func():\n\t{ann})"))?;
        self.ben.run(ben)?;
        self.ben.run("await seconds(0.1)")?;
        self.ben.until("is_settled()")?;
        fs::write(&file, "").map_err(Failure::of(file.display()))?;
        self.ann.run("await seconds(0.1)")
    }

    /// Waits until the players see the same tree and `condition` holds for it.
    fn end(mut self, condition: &str) -> Outcome {
        self.ann.until(condition)?;
        self.ben.until(condition)?;
        let late = self.session.join("late", "things")?;
        let mut all = [self.ann, self.ben, late];
        wait_for_same_tree(&mut all)?;
        self.session.end(all)
    }
}

#[test]
fn a_reparenting_below_a_node_despawned_in_that_frame_is_rejected() -> Outcome {
    in_lockstep();
    let mut conflict = Conflict::begin("below-despawned")?;
    conflict.ben.run("hang(\"b2\", one(\"b\"))")?;
    conflict.ann.until("is_below(\"b2\", one(\"b\"))")?;
    conflict.ann.run(
        "var below := one(\"b2\"); spawner().despawned.connect(func(_root): hang(\"a\", below), \
         CONNECT_DEFERRED)",
    )?;
    conflict.ben.run("one(\"b\").synced.despawn()")?;
    conflict
        .ann
        .until("journal.count(\"mutation_rejected\") == 1")?;
    conflict.end("labelled(\"b\").is_empty() and is_below(\"a\", world)")
}

#[test]
fn a_child_that_another_player_moved_out_of_a_freed_node_is_restored() -> Outcome {
    in_lockstep();
    let mut conflict = Conflict::begin("out-of-freed")?;
    conflict.ben.run(
        "synced(\"Cup1\").request_ownership(); thing(\"Cup1\").label = \"cup\"; \
         hang(\"b\", one(\"a\")); hang(\"b2\", one(\"b\")); hang(\"cup\", one(\"a\"))",
    )?;
    conflict.ann.until("is_below(\"cup\", one(\"a\"))")?;
    conflict.ben_is_first(
        "hang(\"b\", world); hang(\"cup\", world.get_node(\"Left\"))",
        "one(\"a\").queue_free()",
    )?;
    conflict.end(
        "one(\"a\") == null and is_below(\"b2\", one(\"b\")) and is_below(\"cup\", \
         world.get_node(\"Left\"))",
    )
}

#[test]
fn a_freed_node_whose_despawn_is_rejected_comes_back_with_its_children() -> Outcome {
    in_lockstep();
    let mut conflict = Conflict::begin("free-rejected")?;
    conflict.ann.run("hang(\"a\", thing(\"Cup1\"))")?;
    conflict.ben.until("is_below(\"a\", thing(\"Cup1\"))")?;
    conflict.ben_is_first(
        "synced(\"Cup1\").request_ownership(); thing(\"Cup1\").label = \"cup\"",
        "synced(\"Cup1\").request_ownership(); thing(\"Cup1\").queue_free()",
    )?;
    conflict.end("is_below(\"a\", one(\"cup\"))")
}
