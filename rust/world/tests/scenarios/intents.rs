//! The promises that a room makes to transactions between rooms.

use synced_protocol::{
    hlc::HlcTimestamp,
    id::{GroupId, Term},
    identity::PlayerIdentity,
    intent::{Intent, LocalPart, Record, Reservation, RoomRole, StoredIntent, TransactionId, Vote},
    message::Change,
    mutation::{Guard, Mutation, Rejection, Transaction},
    time::Micros,
};

use crate::common::{A, OWNED, SERVER, Session, authored, spawn};

#[test]
fn an_intent_cannot_depend_on_a_node_whose_owner_a_claim_may_change() {
    let (mut session, node, until) = (
        Session::with_players(),
        authored("Sword"),
        Micros::from_secs(1),
    );
    session.must(A, Mutation::Spawn(spawn(node, OWNED)));
    let reservation = Reservation {
        identity: PlayerIdentity(Default::default()),
        nodes: vec![node],
    };
    session
        .world
        .restore_intent(StoredIntent::Reserved(reservation, until));

    for (now, vote) in [
        (Micros::ZERO, Vote::No(Rejection::Locked(node))),
        (until, Vote::Yes(Vec::new())),
    ] {
        session.now = now;
        let id = TransactionId {
            started: HlcTimestamp::from_physical(now),
            home: GroupId(9),
            term: Term(1),
        };
        let intent = Intent {
            id,
            part: LocalPart {
                rights: session.world.rights(A).unwrap(),
                transaction: Transaction {
                    guards: vec![Guard::OwnerIs {
                        node,
                        owner: SERVER,
                    }],
                    steps: Vec::new(),
                },
            },
            role: RoomRole::Participant {
                rooms: Vec::new(),
                arrived: Vec::new(),
                reservation: None,
            },
        };
        let prepare = Change::BetweenRooms(Box::new(Record::Prepare(intent)));
        assert!(session.commit(prepare).is_ok());
        assert_eq!(session.world.intents().vote(id), Some(vote));
    }
}
