//! Writing and reading datagrams does not allocate.

use allocation_counter::measure;
use synced_protocol::{
    id::NodeId,
    input::{Detail, DetailKind, InputFrame, Pose, Precision, decode_batch, decode_detail},
    live::{BlockKind, Datagram, Fit, LiveWriter},
    time::Micros,
    value::Value,
};

const SENT_AT: Micros = Micros::from_secs(1_000_000);

fn write(writer: &mut LiveWriter, samples: &[InputFrame]) {
    writer.begin(0, SENT_AT);
    let input = writer.input(NodeId(1), samples, Precision::Fine);

    let aim = writer.aim(NodeId(1), SENT_AT, &Pose::default());
    let detail = writer.detail(
        NodeId(1),
        &Detail::new(DetailKind::Fingers, Micros::ZERO, 0..81),
    );
    assert_eq!([input, aim, detail], [Fit::Written; 3]);
}

/// Returns the number of samples and of other items.
fn read(datagram: &[u8]) -> (usize, usize) {
    let Ok(Datagram::Up(live)) = Datagram::decode(datagram) else {
        return (0, 0);
    };
    let (mut samples, mut others) = (0, 0);
    for block in live.blocks().flatten() {
        match block.kind {
            BlockKind::Input { batch } => {
                assert_eq!(decode_batch(batch, live.sent_at, |_| samples += 1), Ok(()));
            }
            BlockKind::Aim { .. } => others += 1,
            BlockKind::Detail { stamp, packed } => {
                assert!(decode_detail(packed, stamp).is_ok());
                others += 1;
            }
        }
    }
    (samples, others)
}

#[test]
fn a_datagram_is_written_and_read_without_allocation() {
    let samples = [InputFrame::default(); 11];
    let mut writer = LiveWriter::default();
    write(&mut writer, &samples);

    let writing = measure(|| write(&mut writer, &samples));
    assert_eq!(writing.count_total, 0);
    let mut found = (0, 0);
    let reading = measure(|| found = read(writer.bytes()));
    assert_eq!((reading.count_total, found), (0, (11, 2)));
}

#[test]
fn the_length_of_a_value_is_computed_without_allocation() {
    let value = Value::Array(vec![
        Value::PackedStringArray(vec!["a".to_owned()]),
        Value::Dictionary(vec![(Value::Nil, Value::Transform3D([0.5; 12]))]),
    ]);
    let mut length = 0;
    let counting = measure(|| length = value.encoded_len());
    assert_eq!((counting.count_total, length), (0, 58));
}
