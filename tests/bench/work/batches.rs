//! Encoding and decoding batches of input samples.

use synced_protocol::{
    input::{InputFrame, Precision, decode_batch, encode_batch},
    time::Micros,
};

use super::{
    benchmark::{BenchmarkVisitor, Repeated},
    fixtures::EPOCH,
    samples,
};

const SENT_AT: Micros = EPOCH;

pub(crate) fn visit(visitor: &mut impl BenchmarkVisitor) {
    visitor.visit("batches/write/12", || {
        Repeated::new((samples::hand(SENT_AT), Vec::with_capacity(1024)), write)
    });
    visitor.visit("batches/read/12", || {
        let mut bytes = Vec::new();
        encode_batch(
            &samples::hand(SENT_AT),
            Precision::Fine,
            SENT_AT,
            &mut bytes,
        );
        Repeated::new(bytes, |bytes: &mut Vec<u8>| read(bytes))
    });
}

fn write((samples, out): &mut (Vec<InputFrame>, Vec<u8>)) {
    out.clear();
    encode_batch(samples, Precision::Fine, SENT_AT, out);
}

fn read(bytes: &[u8]) {
    let read = decode_batch(bytes, SENT_AT, |sample| {
        std::hint::black_box(sample);
    });
    assert_eq!(read, Ok(()));
}
