//! Golden bytes of live values and their acknowledgements, and the limits of both.

use std::assert_matches;

use allocation_counter::measure;
use synced_protocol::{
    error::DecodeError,
    id::{NodeId, PlayerId, PropertyId},
    input::Precision,
    limits::MAX_LIVE_VALUE_BYTES,
    live::Datagram,
    push::{
        ACK_DELAY_MAX, Ack, Detail, Packed, PushConfig, ValueName, ValueReceiver, ValueSender,
        ValueUpdate, ValueWriter,
    },
    sketch::Epsilon,
    time::{Micros, Now},
    value::Value,
};

use crate::golden::{bits, dump, hex};

const SENT_AT: Micros = Micros(0x0006_0a24_181e_4000);
const NAME: ValueName = ValueName {
    node: NodeId::spawned(PlayerId(7), 300),
    property: PropertyId(63),
    player: PlayerId(7),
};
const HEADER: &str = "08 401e1824 00401e18240a0600";
const END: &str = " 1:1 15:4";
const NAMED: &str = "
    0:1                             # alias 0
    1:1 10:7 599:10 0:1             # 300 microseconds earlier, not thinned
    0:1 1:1 0:1 1:1                 # bank 0, kept, in full, named
    1:1 3:6 7:3                     # player
    1:1 1:1 3:6 7:3 9:6 300:9       # node: the high and the low half
    63:6                            # property
";
const TRANSFORM: &str = "
    1:1 3:3 1:3 1:2                 # numbers: a transform, the fine grid, y is the largest
    7:3 14:5 8192:15 -4096:15 1:15  # position
    0:3 0:3                         # ratios and scale
";
const DIFFERENCE: &str = "
    0:1 1:1 10:7 599:10 0:1         # alias and stamp as before
    1:1 1:1 1:1                     # bank 1, kept, a difference
    1:3 7:5 -128:8                  # x has changed
    0:3 0:3
";

/// A half turn about y.
fn transform(x: f32) -> Value {
    Value::Transform3D([
        -1.0,
        0.0,
        0.0,
        0.0,
        1.0,
        0.0,
        0.0,
        0.0,
        -1.0,
        x,
        -0.5,
        1.0 / 8192.0,
    ])
}

fn datagram(entries: &str) -> Vec<u8> {
    [hex(HEADER), bits(&format!("{entries}{END}"))].concat()
}

fn read(receiver: &mut ValueReceiver, bytes: &[u8]) -> Result<Option<Value>, DecodeError> {
    let Datagram::Values(datagram) = Datagram::decode(bytes)? else {
        panic!("{bytes:?}")
    };
    let mut last = None;
    receiver.receive(SENT_AT, &datagram, |update, value| {
        assert_eq!((update.name, update.stamp), (NAME, SENT_AT - Micros(300)));
        last = Some(value);
        true
    })?;
    Ok(last)
}

struct Ends {
    sender: ValueSender,
    receiver: ValueReceiver,
    writer: ValueWriter,
}

impl Ends {
    fn new() -> Self {
        Self {
            sender: ValueSender::new(PushConfig::SERVER, SENT_AT),
            receiver: ValueReceiver::default(),
            writer: ValueWriter::default(),
        }
    }

    /// Sends, receives and acknowledges a value. Returns its datagram.
    fn exchange(&mut self, value: &Value, scratch: &mut Vec<u8>) -> bytes::Bytes {
        let packed = &Packed::new(value, Some(Precision::Fine), scratch).unwrap();
        self.sender.changed(SENT_AT, NAME, Detail::default());
        let newest = |name, _| {
            Some(ValueUpdate {
                name,
                stamp: SENT_AT - Micros(300),
                is_thinned: false,
                packed,
            })
        };
        let bytes = self
            .sender
            .write(
                Now {
                    local: SENT_AT,
                    session: SENT_AT,
                },
                usize::MAX,
                &mut self.writer,
                newest,
            )
            .unwrap();
        assert_eq!(
            read(&mut self.receiver, &bytes).unwrap().as_ref(),
            Some(value)
        );
        let ack = self.receiver.poll_ack(Micros(u64::MAX)).unwrap();
        self.sender.on_ack(SENT_AT + ACK_DELAY_MAX, ack);
        bytes
    }
}

#[test]
fn a_transform_and_its_difference_match_golden_bytes() {
    let mut ends = Ends::new();
    let [full, difference] =
        [1.0, 1.0 - 1.0 / 64.0].map(|x| ends.exchange(&transform(x), &mut Vec::new()));
    assert_eq!(dump(&full), dump(&datagram(&[NAMED, TRANSFORM].concat())));
    let mut golden = datagram(DIFFERENCE);
    golden[1] += 1;
    assert_eq!(dump(&difference), dump(&golden));
}

#[test]
fn a_number_and_an_array_match_golden_bytes() {
    let long = format!("0:1 62:10 0:3 18:8 60:8 {}", "7:8 ".repeat(60));
    for (value, golden) in [
        (Value::Int(5), "1:1 5:3 2:5 8:6 1:3 3:5 5:4"),
        (Value::PackedByteArray(vec![7; 60]), &long),
    ] {
        let bytes = Ends::new().exchange(&value, &mut Vec::new());
        assert_eq!(dump(&bytes), dump(&datagram(&[NAMED, golden].concat())));
    }
}

#[test]
fn an_acknowledgement_matches_golden_bytes() {
    let (ack, golden) = (
        Ack {
            newest: 0x0102_0304,
            bits: 0b101,
            interval_ms: 30,
        },
        hex("09 04030201 0500000000000000 1e"),
    );
    assert_eq!(dump(&ack.encode()), dump(&golden));
    assert_matches!(Datagram::decode(&golden), Ok(Datagram::Ack(read)) if read == ack);
}

#[test]
fn a_refresh_matches_golden_bytes_and_does_not_allocate() {
    let mut ends = Ends::new();
    ends.exchange(&Value::Int(5), &mut Vec::new());
    let now = SENT_AT + Micros::from_secs(1);
    let (mut opening, mut answer) = (None, None);
    let allocations = measure(|| {
        opening = ends.sender.refresh(
            Now {
                local: now,
                session: now,
            },
            Epsilon::DEFAULT,
            &mut ends.writer,
            |_| true,
        );
        let Ok(Datagram::Check(check)) = Datagram::decode(opening.as_ref().unwrap()) else {
            panic!("{opening:?}")
        };
        ends.receiver.on_check(
            now,
            &check,
            &mut ends.writer,
            |_, _| false,
            |bytes| answer = Some(bytes),
        );
    });
    assert_eq!(allocations.count_total, 0);
    let golden = |step: &str, group: &str| {
        [
            hex(&format!("0a {step} 40822d18 411e1824 1e")),
            bits(&format!("1:1 {group} 0:1")),
        ]
        .concat()
    };
    assert_eq!(
        dump(&opening.unwrap()),
        dump(&golden("00", "0:14 0:4 0:5 1:1 2909370143:32"))
    );
    assert_eq!(
        dump(&answer.unwrap()),
        dump(&golden("02", "0:14 0:4 0:5 0:1"))
    );
    for invalid in [
        golden("03", "0:14 0:4 0:5 0:1"),
        golden("01", "1:14 14:4 0:5 0:1"),
        golden("01", "0:14 0:4 0:5 1:1"),
    ] {
        assert!(Datagram::decode(&invalid).is_err());
    }
}

#[test]
fn invalid_values_are_refused() {
    let error = |value: &str| {
        read(
            &mut ValueReceiver::default(),
            &datagram(&[NAMED, value].concat()),
        )
        .unwrap_err()
    };
    for shape in ["1:1 6:3 0:5", "1:1 0:3 5:3 0:2", "1:1 5:3 2:5 49:6"] {
        assert_eq!(
            error(shape),
            DecodeError::OutOfRange {
                what: "shape of a live value"
            }
        );
    }
    let infinite_scale = "1:1 2:3 1:3 3:2 0:3 1:3 31:5 1073741824:32";
    assert_eq!(
        error(infinite_scale),
        DecodeError::OutOfRange { what: "scale" }
    );
    assert_eq!(
        error("0:1 513:10"),
        DecodeError::TooLong {
            what: "live value",
            limit: MAX_LIVE_VALUE_BYTES
        }
    );
    assert_eq!(error(&[TRANSFORM, END].concat()), DecodeError::Trailing);
}

#[test]
fn values_are_sent_received_and_acknowledged_without_allocation() {
    let (mut ends, mut scratch) = (Ends::new(), Vec::new());
    let mut stream = || {
        for step in 0..2_000_u16 {
            ends.exchange(&transform(f32::from(step) / 64.0), &mut scratch);
            ends.exchange(&Value::Bool(step % 2 == 0), &mut scratch);
        }
    };
    stream();
    assert_eq!(measure(stream).count_total, 0);
}
