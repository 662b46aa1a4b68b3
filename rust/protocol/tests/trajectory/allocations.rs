//! Encoding and decoding a batch does not allocate.

use allocation_counter::measure;
use synced_protocol::{
    input::{MAX_BATCH_FRAMES, Precision, decode_batch, encode_batch},
    time::Micros,
};
use synced_testbed::motion::{Curve, add_noise};

const ORIGIN: Micros = Micros::from_secs(1_000_000);

#[test]
fn a_batch_is_encoded_and_decoded_without_allocation() {
    for motion in Curve::GENTLE {
        let mut frames = motion.captured(0.0, MAX_BATCH_FRAMES, ORIGIN);
        add_noise(&mut frames, 1);
        let sent_at = ORIGIN + Micros::from_secs(1);
        let mut bytes = Vec::new();
        encode_batch(&frames, Precision::Exact, sent_at, &mut bytes);

        bytes.clear();
        let writing = measure(|| encode_batch(&frames, Precision::Exact, sent_at, &mut bytes));
        let mut count = 0;
        let reading = measure(|| decode_batch(&bytes, sent_at, |_| count += 1).unwrap());
        assert_eq!((writing.count_total, reading.count_total), (0, 0));
        assert_eq!(count, MAX_BATCH_FRAMES);
    }
}
