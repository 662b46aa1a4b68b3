//! Tests the data that is sent at the end of a game's frame, and its order.

use crate::common::{
    paint,
    scripted::{ME, ScriptedServer},
};
use synced_client::{command::SessionCommand, config::LiveConfig, teleport::TeleportMark};
use synced_protocol::{
    id::{ClientSeq, NodeId, PropertyId},
    link::{Event, Output},
    live::Datagram,
    value::Value,
};

/// Runs a frame in which the game sets a live value, and optionally makes a proposal.
fn frame(script: &mut ScriptedServer, proposes: bool) {
    let (node, at) = (NodeId::spawned(ME, 1), script.now);
    script.outputs.clear();
    script.session.command(
        at,
        SessionCommand::SetLive {
            mark: TeleportMark::default(),
            node,
            property: PropertyId(0),
            at,
            value: Value::Int(at.0.cast_signed()),
        },
    );
    if proposes {
        script.session.command(
            at,
            SessionCommand::Propose {
                seq: ClientSeq(1),
                transaction: Box::new(paint(node, 1).into()),
            },
        );
    }
    script.session.command(at, SessionCommand::EndFrame);
    script.event(Event::Woken);
}

/// How many live datagrams were sent.
fn live(script: &ScriptedServer) -> usize {
    let is_live = |output: &&Output| {
        matches!(
            output,
            Output::Datagram { bytes, .. } if matches!(
                Datagram::decode(bytes),
                Ok(Datagram::Values(_))
            )
        )
    };
    script.outputs.iter().filter(is_live).count()
}

#[test]
fn live_values_are_sent_at_once_and_together_with_the_proposals_of_their_frame() {
    let age = LiveConfig::default().push.local_delta_max_age;
    let mut script = ScriptedServer::up();
    script.now = script.now + age;
    frame(&mut script, false);
    assert_eq!(live(&script), 1);

    script.now = script.now + age + age;
    frame(&mut script, true);
    assert_eq!((script.proposed(), live(&script)), (vec![1], 1));
}
