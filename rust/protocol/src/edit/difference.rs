//! Finds the ranges that two byte strings share, in linear time.

use crate::bytes_io::put_varint;

/// The shortest range that is copied, and the distance between the indexed positions of the base.
const BLOCK_BYTES: usize = 8;
/// The index has two slots for each block of 16 KiB. In a larger value, it lacks later blocks.
const INDEX_BITS: u32 = 12;
/// The search skips one more byte for each this many bytes without a match.
const SKIP_AFTER_BYTES: usize = 32;
/// The longest step of the search. It still finds every shared range of 136 bytes.
const STEP_BYTES_MAX: usize = 15;

/// Returns the pieces of an [`Edit`](super::Edit), unless they exceed half of `new`.
pub(super) fn find(base: &[u8], new: &[u8]) -> Option<Vec<u8>> {
    let mut index = [0_u16; 1 << INDEX_BITS];
    for (number, block) in base.as_chunks().0.iter().enumerate().rev() {
        index[slot(*block)] = number as u16;
    }
    let mut pieces = Vec::new();
    // The ends of the last copied range, in `new` and in `base`.
    let (mut done, mut base_done) = (0, 0);
    let mut at = 0;
    while let Some(block) = new.get(at..).and_then(<[u8]>::first_chunk::<BLOCK_BYTES>) {
        // The index keeps one position per block, which is often the wrong one in repetitive data.
        // The other two are right after a replacement, and after the last insertion or removal.
        let starts = [
            base_done + at - done,
            (base.len() + at).saturating_sub(new.len()),
            usize::from(index[slot(*block)]) * BLOCK_BYTES,
        ];
        let shared = |start: usize| {
            let rest = base
                .get(start..)
                .filter(|rest| rest.first_chunk() == Some(block))?;
            Some((shared_len(rest.iter(), new[at..].iter()), start))
        };
        if let Some((len, start)) = starts.into_iter().filter_map(shared).max() {
            let before = shared_len(base[..start].iter().rev(), new[done..at].iter().rev());
            put_new(&mut pieces, &new[done..at - before]);
            put_varint(&mut pieces, 2 * (before + len) + 1);
            put_varint(&mut pieces, start - before);
            at += len;
            (done, base_done) = (at, start + len);
        } else if pieces.len() + at - done > new.len() / 2 {
            return None;
        } else {
            // An odd step soon meets an indexed position, and the match is extended backward.
            at += (((at - done) / SKIP_AFTER_BYTES) | 1).min(STEP_BYTES_MAX);
        }
    }
    put_new(&mut pieces, &new[done..]);
    (pieces.len() <= new.len() / 2).then_some(pieces)
}

const fn slot(block: [u8; BLOCK_BYTES]) -> usize {
    (u64::from_le_bytes(block).wrapping_mul(0x9e37_79b9_7f4a_7c15) >> (64 - INDEX_BITS)) as usize
}

fn shared_len<'a>(one: impl Iterator<Item = &'a u8>, other: impl Iterator<Item = &'a u8>) -> usize {
    one.zip(other)
        .take_while(|(one, other)| one == other)
        .count()
}

fn put_new(pieces: &mut Vec<u8>, bytes: &[u8]) {
    if !bytes.is_empty() {
        put_varint(pieces, 2 * bytes.len());
        pieces.extend_from_slice(bytes);
    }
}
