//! The packets and chunks of messages.

use bytes::BytesMut;
use synced_protocol::{
    bytes_io::Reader,
    id::PlayerId,
    live::{Datagram, MAX_UP_DATAGRAM_BYTES},
    messaging::*,
};

use crate::golden::hex;

const SENDER: PlayerId = PlayerId(3);

fn chunks(bytes: &[u8]) -> Vec<Chunk<'_>> {
    let mut reader = Reader::new(bytes);
    std::iter::from_fn(|| (!reader.rest().is_empty()).then(|| Chunk::take(&mut reader).unwrap()))
        .collect()
}

fn unreliable(is_ordered: bool, fragment: Fragment, bytes: &[u8]) -> Chunk<'_> {
    let channel = Channel {
        service: Service::Script,
        number: 0,
    };
    Chunk::Unreliable(UnreliableChunk {
        channel,
        is_ordered,
        fragment,
        bytes,
    })
}

#[test]
fn consecutive_chunks_for_one_address_share_a_packet() {
    let channel = Channel {
        service: Service::Peer,
        number: 2,
    };
    let to_one = [
        Chunk::Reliable(ReliableChunk {
            epoch: 1,
            number: 258,
            after: 5,
            channel,
            has_more: true,
            bytes: &[0xaa],
        }),
        Chunk::Ack(ChunkAck {
            epoch: 1,
            next: 7,
            arrived: &[6],
        }),
    ];
    let to_all = [
        unreliable(false, Fragment::default(), &[0xbb]),
        unreliable(
            true,
            Fragment {
                epoch: 1,
                message: 9,
                index: 1,
                last: 2,
            },
            &[0xcc],
        ),
    ];
    let packets = [
        (Address::new(&[PlayerId(4)]), to_one),
        (Address::new(&[]), to_all),
    ];
    let mut writer = PacketWriter::default();
    for (to, chunks) in &packets {
        chunks
            .iter()
            .for_each(|chunk| assert_eq!(writer.add(SENDER, *to, chunk), None));
    }
    let datagram = writer.finish().unwrap();
    let golden = "0b 03                          # type, sender
        01 04 0e00                               # to player 4
        69 02 01 0201 05 01 aa  00 01 0700 01 06 # reliable, acknowledgement
        00 0a00                                  # to all others
        02 01 bb  43 01 09 01 02 01 cc           # unreliable, ordered and split";
    assert_eq!(datagram, hex(golden));
    let Ok(Datagram::Messages(read)) = Datagram::decode(&datagram) else {
        panic!("{datagram:?}")
    };
    let read: Vec<_> = read
        .iter()
        .map(|packet| (packet.to, chunks(packet.chunks)))
        .collect();
    assert_eq!(read, packets.map(|(to, chunks)| (to, chunks.to_vec())));
    assert!(Datagram::decode(&datagram[..datagram.len() - 1]).is_err());

    let mut forwarded = BytesMut::new();
    forwarded_header(&mut forwarded, SENDER);
    assert_eq!(forwarded, hex("0c 03"));
}

#[test]
fn the_largest_chunk_fits_into_a_datagram_with_the_longest_address() {
    let (mut writer, last) = (PacketWriter::default(), PlayerId(u32::MAX));
    let fragment = Fragment {
        epoch: 0,
        message: u32::MAX,
        index: 0,
        last: 1,
    };
    let (to, chunk) = (
        Address::new(&[last; MAX_PACKET_RECEIVERS]),
        unreliable(true, fragment, &[0; CHUNK_BYTES]),
    );
    assert_eq!(writer.add(last, to, &chunk), None);
    assert!(writer.add(last, to, &chunk).unwrap().len() <= MAX_UP_DATAGRAM_BYTES);
}
