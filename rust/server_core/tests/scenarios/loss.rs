//! The packet loss that is reported to players.

use crate::common::{TestSession, messages::*};
use synced_protocol::{
    id::NodeId,
    link::ConnectionId,
    live::{Datagram, Loss, Pong, encode_ping},
    message::ClientMessage,
    time::Micros,
    value::Value,
};
use synced_server_core::config::{LOSS_REPORT_AGE_MAX, LOSS_WINDOW};

fn ping(session: &mut TestSession, id: ConnectionId, down_loss: Loss) -> Pong {
    session.send_datagram(id, encode_ping(Micros(1), down_loss).to_vec());
    let bytes = session.client(id).datagrams.last().unwrap();
    match Datagram::decode(bytes).unwrap() {
        Datagram::Pong(pong) => pong,
        other => panic!("{other:?}"),
    }
}

/// Sends live datagrams for two seconds, and drops one in every `lost_every`.
fn stream(session: &mut TestSession, id: ConnectionId, node: NodeId, lost_every: u32) {
    for sequence in 0..500 {
        session.advance(Micros::from_millis(4));
        if sequence % lost_every != 0 {
            let value = [(node, LIVE, Value::Int(1))];
            let datagram = live(sequence, session.session_time(), &value);
            session.send_datagram(id, datagram);
        }
    }
}

#[test]
fn a_pong_reports_the_senders_own_recent_loss() {
    let mut session = TestSession::new();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    let cup = session.spawn(ann, 1);
    stream(&mut session, ann, cup, 10);
    let Loss(found) = ping(&mut session, ann, Loss::NONE).up_loss;
    assert!(found.abs_diff(1_000) < 30, "{found}");
    assert_eq!(ping(&mut session, bob, Loss::NONE).up_loss, Loss::NONE);
    session.advance(LOSS_WINDOW);
    assert_eq!(ping(&mut session, ann, Loss::NONE).up_loss, Loss::NONE);
}

#[test]
fn a_pong_reports_the_highest_recent_loss_of_the_others() {
    let mut session = TestSession::new();
    let [ann, bob, cid] = ["Ann", "Bob", "Cid"].map(|name| session.join(name));
    ping(&mut session, bob, Loss(300));
    ping(&mut session, cid, Loss(200));
    assert_eq!(ping(&mut session, ann, Loss(900)).peers_loss, Loss(300));
    assert_eq!(ping(&mut session, bob, Loss(300)).peers_loss, Loss(900));
    session.advance(LOSS_REPORT_AGE_MAX);
    ping(&mut session, cid, Loss(100));
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss(300));
    session.advance(Micros(1));
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss(100));
    session.disconnect(cid);
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss::NONE);
}

#[test]
fn peer_loss_counts_only_joined_players_who_subscribe_to_all_nodes() {
    let mut session = TestSession::new();
    let [ann, bob] = ["Ann", "Bob"].map(|name| session.join(name));
    let stranger = session.connect();
    ping(&mut session, stranger, Loss::ALL);
    ping(&mut session, bob, Loss(400));
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss(400));
    let interest = |wanted| ClientMessage::Interest {
        node: NodeId(5),
        wanted,
    };
    session.send(bob, &interest(false));
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss::NONE);
    session.send(bob, &interest(true));
    assert_eq!(ping(&mut session, ann, Loss::NONE).peers_loss, Loss(400));
}
