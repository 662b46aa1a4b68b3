//! The content of the messages of the addon's own services.

use synced_protocol::{
    contact::{ColliderKind, ConfirmedContact, Contact, ContactClaim, Sighting, Witness},
    id::{LogIndex, NodeId, PlayerId},
    input::Pose,
    message::ServerMessage,
    mutation::{Mutation, ParentRef},
    services::{ContactMessage, Meeting, PeerControl, TouchNotice, UnreliableCall},
    time::Micros,
    update::{Cause, ViewChange},
    value::Value,
    whereabouts::{Round, SceneKey},
};

use crate::{
    golden::{PROPOSE, assert_frame, assert_no_tag, hex, propose},
    updates::update,
};

#[test]
fn an_unreliable_call_keeps_the_limits_of_a_call_in_the_log() {
    let mut call = UnreliableCall {
        node: NodeId(7),
        method: "go".to_owned(),
        arguments: vec![Value::Nil],
    };
    assert_frame(&call, "07 02 676f 01 01 00");
    call.arguments = vec![Value::Nil; 16];
    assert!(call.is_within_limits());
    call.arguments.push(Value::Nil);
    assert!(!call.is_within_limits());
}

#[test]
fn control_messages_of_the_peer_follow_a_zero() {
    assert_frame(&PeerControl::Server(PlayerId(5)), "00 05");
    assert_frame(&PeerControl::Closed, "01");
    assert_frame(&PeerControl::Hello(255, 9), "02 ff 09");
    assert_frame(&PeerControl::Welcome(1), "03 01");
    assert_frame(&PeerControl::Kick(1), "05 01");
    assert_frame(&PeerControl::Guest(PlayerId(5), 9), "06 05 09");
    assert_no_tag::<PeerControl>("07");
    assert_eq!(PeerControl::Bye(9).to_bytes(), hex("00 04 09"));
}

#[test]
fn a_touch_notice_names_the_body_its_former_mover_the_time_and_the_motion() {
    let notice = TouchNotice {
        node: NodeId(7),
        former: PlayerId(2),
        at: Micros(9),
        motion: Value::Vector3([0.5, -1.0, 0.0]),
    };
    assert_frame(&notice, "07 02 09  0d 09 0000003f 000080bf 00000000");
}

#[test]
fn messages_about_contacts_name_both_colliders() {
    let seen = Sighting {
        collider: ParentRef::at(NodeId(7)),
        kind: ColliderKind::Held,
        player: PlayerId(2),
        cause: PlayerId(3),
        at: Micros(9),
        pose: Pose::default().into(),
    };
    let side = "07 00 01 02 03 09  00000000 00000000 00000000  00000000 00000000 00000000 0000803f";
    let bytes = ["00", side, side, "0000003f 00000000 00000000 01  0b 0c"].join(" ");
    let claim = ContactClaim {
        kind: Default::default(),
        striker: seen.clone(),
        target: seen,
        position: [0.5, 0.0, 0.0],
        sticks: true,
        round: Round {
            level: SceneKey(11),
            number: 12,
        },
    };
    assert_frame(
        &ContactMessage::Claim(claim.clone()),
        &format!("00 {bytes}"),
    );
    assert_frame(
        &ContactMessage::Question(claim.clone()),
        &format!("01 {bytes}"),
    );
    assert_frame(
        &ContactMessage::Miss(claim.clone(), Micros(5)),
        &format!("02 {bytes} 05"),
    );
    assert_frame(
        &ContactMessage::Consent(claim.clone()),
        &format!("05 {bytes}"),
    );
    let contact = Contact {
        claim,
        witness: Witness::Referee {
            is_repetition: true,
        },
    };
    assert_frame(
        &propose(Mutation::Contact(Box::new(contact.clone()))),
        &format!("{PROPOSE} 15 {bytes} 01 01"),
    );
    let contact = Contact {
        witness: Witness::Mover { seen: LogIndex(4) },
        ..contact
    };
    let (reporter, node) = (PlayerId(2), Some(NodeId(7)));
    let change = ViewChange::Contact(Box::new(ConfirmedContact {
        contact,
        reporter,
        node,
    }));
    assert_frame(
        &ServerMessage::Update(update(Cause::Entry, vec![change])),
        &format!("03 05 06 01 01  17 {bytes} 00 04 02 01 07  01"),
    );
    let meeting = Meeting {
        bodies: [NodeId(7), NodeId(8)],
        places: [[0.0; 3]; 2],
        at: Micros(9),
        launched_at: Micros(5),
    };
    assert_frame(
        &ContactMessage::Meeting(meeting),
        "03 07 08  00000000 00000000 00000000  00000000 00000000 00000000  09 05",
    );
    assert_no_tag::<ContactMessage>("06");
}
