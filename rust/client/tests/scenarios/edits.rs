//! Tests that large confirmed values travel as differences, and still arrive whole.

use synced_protocol::{
    id::{ClientSeq, LogIndex, NodeId, mix},
    mutation::{Access, Guard, Mutation, Transaction},
    time::Micros,
    value::Value,
};

use crate::common::{
    COLOUR, authored_cup,
    mirror::Decision,
    ms,
    network::{BAD, GOOD, Network},
};

/// Spawns a node that anyone may write.
fn board(net: &mut Network) -> NodeId {
    let mut board = authored_cup();
    board.policy.write = Access::Anyone;
    let node = board.node;
    net.client_mut(0).channel.propose(Mutation::Spawn(board));
    net.run_for(ms(500));
    node
}

/// A value of 8 bytes per point. Every tenth point depends on the writer.
fn stroke(writer: usize, points: u64) -> Value {
    let point = |at| mix(at + if at % 10 == 0 { writer as u64 } else { 0 }).cast_signed();
    Value::PackedInt64Array((0..points).map(point).collect())
}

fn draw(node: NodeId, stroke: Value) -> Transaction {
    let properties = vec![(COLOUR, stroke)];
    Mutation::SetProperties { node, properties }.into()
}

#[test]
fn appending_sends_only_the_new_items() {
    let mut net = Network::new(GOOD, 1);
    net.joined(["ann", "bob"]);
    let node = board(&mut net);
    for points in 1_000..1_050 {
        net.client_mut(0)
            .channel
            .propose(draw(node, stroke(0, points)));
        net.run_for(ms(10));
    }
    net.run_for(Micros::from_secs(2));
    net.assert_all_agree();
    assert_eq!(
        net.client(1).game.nodes[&node].values[0].0,
        stroke(0, 1_049)
    );
    let once_and_the_rest = 8_000..8_000 + 50 * 100;
    let counters = [0, 1].map(|player| net.client(player).game.stats.counters);
    let [sent, received] = [
        counters[0].frame_bytes_sent,
        counters[1].frame_bytes_received,
    ];
    assert!(once_and_the_rest.contains(&sent), "{sent}");
    assert!(once_and_the_rest.contains(&received), "{received}");
}

#[test]
fn the_last_whole_value_wins_with_two_writers_rejections_and_broken_links() {
    for seed in 0..5 {
        let mut net = Network::new(BAD, seed);
        net.joined(["ann", "bob", "cleo"]);
        let node = board(&mut net);
        let mut proposed: Vec<(usize, ClientSeq, Value)> = Vec::new();
        for points in 100..160 {
            let writer = net.random.index(2);
            let mut transaction = draw(node, stroke(writer, points));
            let never = Guard::VersionIs {
                node,
                property: COLOUR,
                version: LogIndex(u64::MAX),
            };
            transaction
                .guards
                .extend((points % 7 == 0).then_some(never));
            let seq = net.client_mut(writer).channel.propose(transaction);
            proposed.push((writer, seq, stroke(writer, points)));
            if points % 16 == 0 {
                let unlucky = net.random.index(3);
                net.break_connections(unlucky);
            }
            net.run_for(ms(15));
        }
        net.run_for(Micros::from_secs(5));
        net.assert_all_agree();
        let committed_at = |(writer, seq, _): &&(usize, ClientSeq, Value)| {
            let mut commits = net.client(*writer).game.commits.iter();
            commits
                .find(|end| end.own == Some(*seq))
                .map(|end| end.log_index)
        };
        let (_, _, last) = proposed.iter().max_by_key(committed_at).unwrap();
        assert_eq!(
            &net.client(2).game.nodes[&node].values[0].0,
            last,
            "seed {seed}"
        );
        let is_confirmed = |(writer, seq, _): &&(usize, ClientSeq, Value)| {
            net.client(*writer).game.decisions[seq] == Decision::Confirmed
        };
        assert_eq!(
            proposed.iter().filter(is_confirmed).count(),
            60 - 8,
            "seed {seed}"
        );
    }
}
