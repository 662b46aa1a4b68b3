//! Tests client-side prediction of the game's rules against a scripted server.

use std::collections::BTreeMap;

use synced_client::{command::SessionCommand, event::SessionEvent, session::PredictedRules};
use synced_protocol::{
    id::{ClientSeq, LogIndex, PlayerId, PropertyId},
    link::Event,
    message::ServerMessage,
    mutation::{Mutation, Rejection, Transaction},
    short_text::Reason,
    value::Value,
};
use synced_world::World;

use crate::common::{
    authored_cup, give,
    mirror::Decision,
    paint,
    scripted::{ME, ScriptedServer, commit, events, spawn_cup, transaction},
};

/// Rules that clamp a color to 9 and reject colors of 100 or more.
#[derive(Debug)]
struct AtMostNine;

fn too_large() -> Rejection {
    Rejection::AgainstRules(Reason::new("there is no such colour"))
}

impl PredictedRules for AtMostNine {
    fn decide(
        &mut self,
        _: &World,
        _: PlayerId,
        transaction: &mut Transaction,
    ) -> Option<Result<(), Rejection>> {
        for step in &mut transaction.steps {
            let Mutation::SetProperties { properties, .. } = step else {
                continue;
            };
            for (_, value) in properties {
                match value {
                    Value::Int(100..) => return Some(Err(too_large())),
                    Value::Int(number) => *number = 9.min(*number),
                    _ => {}
                }
            }
        }
        Some(Ok(()))
    }
}

/// A session whose player owns a cup.
fn with_a_cup() -> ScriptedServer {
    let mut script = ScriptedServer::up();
    script.session.predict_by(Box::new(AtMostNine));
    script.send(&commit(11, spawn_cup(1)));
    let node = authored_cup().node;
    script.send(&commit(
        12,
        transaction(PlayerId::SERVER, 0, give(node, ME)),
    ));
    script
}

fn rejected(seq: u64) -> ServerMessage {
    ServerMessage::Rejected {
        seq: ClientSeq(seq),
        log_index: LogIndex(12),
        reason: too_large(),
    }
}

#[test]
fn a_predicted_rejection_is_reported_immediately_and_only_once() {
    let mut script = with_a_cup();
    script.propose(1, paint(authored_cup().node, 100));
    let reported = BTreeMap::from([(ClientSeq(1), Decision::Rejected(too_large()))]);
    assert_eq!(script.game.decisions, reported);
    assert_eq!(script.proposed(), [1], "the proposal is still sent");
    script.send(&rejected(1));
    assert_eq!(script.game.decisions, reported);
}

#[test]
fn a_wrongly_predicted_rejection_is_followed_by_the_confirmation() {
    let mut script = with_a_cup();
    let node = authored_cup().node;
    script.propose(1, paint(node, 100));
    let predicted = script.game.decisions.remove(&ClientSeq(1));
    assert_eq!(predicted, Some(Decision::Rejected(too_large())));
    script.send(&commit(13, transaction(ME, 1, paint(node, 100))));
    let confirmed = BTreeMap::from([(ClientSeq(1), Decision::Confirmed)]);
    assert_eq!(script.game.decisions, confirmed);
    script.game.assert_equals(script.session.world().unwrap());
}

#[test]
fn a_rewritten_value_is_predicted_unless_other_writes_are_pending() {
    let mut script = with_a_cup();
    let node = authored_cup().node;
    let mut predicted = |seq: u64, color: i64| {
        let command = SessionCommand::Propose {
            seq: ClientSeq(seq),
            transaction: Box::new(paint(node, color).into()),
        };
        script.session.command(script.now, command);
        let values = events(&mut script.session)
            .into_iter()
            .filter_map(|event| match event {
                SessionEvent::PredictedValue {
                    seq,
                    property,
                    value,
                    ..
                } => Some((seq, property, value)),
                _ => None,
            });
        let values: Vec<_> = values.collect();
        script.event(Event::Woken);
        values
    };
    assert_eq!(
        predicted(1, 12),
        [(ClientSeq(1), PropertyId(0), Value::Int(9))]
    );
    assert_eq!(predicted(2, 12), []);
}
