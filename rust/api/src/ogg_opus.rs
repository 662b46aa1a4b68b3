//! Wraps frames of speech in an Ogg Opus file (RFC 7845), without decoding them.

use std::io;

use ogg::{PacketWriteEndInfo, PacketWriter};

/// Version 1, one channel, no pre-skip, 48 kHz, no gain, and no channel mapping.
const HEAD: &[u8] = b"OpusHead\x01\x01\0\0\x80\xbb\0\0\0\0\0";
/// No vendor and no comments.
const TAGS: &[u8] = b"OpusTags\0\0\0\0\0\0\0\0";
const SILENCE: &[u8] = &[0xf8, 0xff, 0xfe];
const PACKET_SAMPLES: usize = 960;
const STREAM: u32 = 1;

/// Takes one packet per 20 ms. An empty or malformed one becomes silence, because a browser would
/// stop there, and a speaker could thereby hide the rest.
pub(crate) fn file(packets: &[Vec<u8>]) -> io::Result<Vec<u8>> {
    let mut writer = PacketWriter::new(Vec::new());
    for header in [HEAD, TAGS] {
        writer.write_packet(header, STREAM, PacketWriteEndInfo::EndPage, 0)?;
    }
    for (count, packet) in (1..).zip(packets) {
        let packet = match samples(packet) {
            Some(PACKET_SAMPLES) => packet.as_slice(),
            _ => SILENCE,
        };
        let end = if count == packets.len() {
            PacketWriteEndInfo::EndStream
        } else {
            PacketWriteEndInfo::NormalPacket
        };
        writer.write_packet(packet, STREAM, end, (count * PACKET_SAMPLES) as u64)?;
    }
    Ok(writer.into_inner())
}

/// Returns the duration of a well-formed packet (RFC 6716, section 3). The packet must be shorter
/// than 252 bytes, so that every valid length in it is one byte.
fn samples(mut packet: &[u8]) -> Option<usize> {
    let next = |packet: &mut &[u8]| packet.split_off_first().map(|byte| usize::from(*byte));
    let toc = next(&mut packet)?;
    let (frames, has_lengths, mut claimed) = match toc & 3 {
        0 => (1, false, 0),
        code @ (1 | 2) => (2, code == 2, 0),
        _ => {
            let flags = next(&mut packet)?;
            let padding = if flags & 0x40 == 0 {
                0
            } else {
                next(&mut packet)?
            };
            (flags & 0x3f, flags & 0x80 != 0, padding)
        }
    };
    if has_lengths {
        for _ in 1..frames {
            claimed += next(&mut packet)?;
        }
    }
    let rest = packet.len().checked_sub(claimed)?;
    let frame_samples = match toc >> 3 {
        config @ ..12 => [480, 960, 1_920, 2_880][config % 4],
        config @ 12..16 => 480 << (config % 2),
        config => 120 << (config % 4),
    };
    (has_lengths || rest.is_multiple_of(frames)).then_some(frames * frame_samples)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_well_formed_packets_of_20_ms_are_kept() {
        let kept: [&[u8]; 4] = [
            SILENCE,
            &[0x71, 1, 2],
            &[0x72, 1, 2],
            &[0x7b, 0x41, 1, 9, 0],
        ];
        assert_eq!(kept.map(samples), [Some(PACKET_SAMPLES); 4]);
        let dropped: [&[u8]; 6] = [
            &[],
            &[0x70],
            &[0x71, 1],
            &[0x72, 9],
            &[0x7b, 0],
            &[0x7b, 0x41, 9],
        ];
        assert!(!dropped.map(samples).contains(&Some(PACKET_SAMPLES)));
    }
}
