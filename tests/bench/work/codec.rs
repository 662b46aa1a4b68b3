//! Encoding and decoding datagrams and control messages.

use bytes::Bytes;
use synced_protocol::{
    control,
    id::{NodeId, PlayerId},
    input::{InputFrame, Precision, decode_batch},
    live::{BlockKind, Datagram, Fit, LiveWriter},
    message::{LogEntry, ServerMessage},
    mutation::Mutation,
};

use super::{
    benchmark::{BenchmarkVisitor, Repeated},
    fixtures::{EPOCH, commit, cup, entry, kilobyte, set, transform},
    samples::{self, Datagrams},
};

const PLAYER: PlayerId = PlayerId(1);
const HAND: NodeId = NodeId::spawned(PLAYER, 1);
const BODY: NodeId = NodeId::spawned(PLAYER, 2);

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    visitor.visit("codec/datagram/write", || {
        Repeated::new(
            (LiveWriter::default(), samples::hand(EPOCH)),
            write_datagram,
        )
    });
    visitor.visit("codec/datagram/read", || {
        let bytes = Datagrams::new(HAND).next_relayed(PLAYER, EPOCH);
        Repeated::new(bytes, |bytes| read_datagram(bytes))
    });
    visit_commit(visitor, "set", || entry(PLAYER, 1, set(BODY, transform(1))));
    visit_commit(visitor, "set-1kb", || {
        entry(PLAYER, 1, set(BODY, kilobyte(1)))
    });
    visit_commit(visitor, "spawn", || {
        entry(PLAYER, 1, Mutation::Spawn(cup(PLAYER, 1)))
    });
}

fn visit_commit(visitor: &mut impl BenchmarkVisitor, what: &str, entry: impl Fn() -> LogEntry) {
    let message = || ServerMessage::Update(commit(1, entry()));
    visitor.visit(&format!("codec/{what}/write"), || {
        Repeated::new(message(), |message| encode(message))
    });
    visitor.visit(&format!("codec/{what}/read"), || {
        Repeated::new(encode(&message()), |bytes| decode(bytes))
    });
}

fn write_datagram((writer, samples): &mut (LiveWriter, Vec<InputFrame>)) {
    writer.begin(1, EPOCH);
    assert_eq!(writer.input(HAND, samples, Precision::Fine), Fit::Written);
}

/// Decodes everything, as a client does. Returns the number of samples.
fn read_datagram(bytes: &[u8]) -> usize {
    let Ok(Datagram::Down { live, .. }) = Datagram::decode(bytes) else {
        return 0;
    };
    let mut found = 0;
    for block in live.blocks().flatten() {
        match std::hint::black_box(block).kind {
            BlockKind::Input { batch } => {
                let read = decode_batch(batch, live.sent_at, |_| found += 1);
                assert_eq!(read, Ok(()));
            }
            BlockKind::Aim { .. } | BlockKind::Detail { .. } => {
                found += 1;
            }
        }
    }
    found
}

fn encode(message: &ServerMessage) -> Bytes {
    control::encode(message).unwrap()
}

fn decode(bytes: &Bytes) -> ServerMessage {
    control::decode(bytes).unwrap()
}
