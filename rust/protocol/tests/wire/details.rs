//! Golden bits of a tracker's details.

use synced_protocol::{
    input::{Detail, DetailKind, MAX_DETAIL_BYTES, decode_detail, encode_detail},
    time::Micros,
};

/// Kind 4, two groups, width 0, width 3, and then 3, -4, 0 and 0.
const FACE: [u8; 4] = [0x14, 0x60, 0x46, 0x00];

fn encoded(detail: &Detail) -> Vec<u8> {
    let mut bytes = Vec::new();
    encode_detail(detail, &mut bytes);
    assert_eq!(bytes.len(), detail.encoded_len());
    assert_eq!(decode_detail(&bytes, detail.sampled_at()), Ok(*detail));
    bytes
}

#[test]
fn a_detail_matches_golden_bytes_and_has_a_bounded_size() {
    let face = Detail::new(DetailKind::Face, Micros(7), [0, 0, 0, 0, 3, -4]);
    assert_eq!(encoded(&face), FACE);
    let largest = Detail::new(DetailKind::Body, Micros(7), [i32::MIN; 999]);
    assert_eq!(encoded(&largest).len(), MAX_DETAIL_BYTES);
}

#[test]
fn a_malformed_detail_is_an_error() {
    let trailing = [&FACE[..], &[0]].concat();
    let too_many = [&[0xc0, 0x01][..], &[0; 28]].concat();
    for bytes in [&FACE[..3], &trailing, &too_many, &[0x06, 0x00]] {
        assert!(decode_detail(bytes, Micros::ZERO).is_err(), "{bytes:?}");
    }
}
