//! Tracker bundles: the trackers of many players at reduced levels of detail, in one datagram.
//!
//! A server encodes a [`Record`] once per tracker and LOD, and copies it into the bundle of each
//! player who needs it. No record depends on another, so a lost bundle harms no later one.

use super::{
    KIND_BUNDLE, MAX_VALUE_AGE, NodeRef, aim, node_ref::FORM_BITS, positions::take_player,
};
use crate::{
    bits::{BitReader, BitWriter, unzigzag, zigzag},
    bytes_io::{Reader, put_varint, put_varint_u32},
    error::DecodeError,
    id::PlayerId,
    input::{InputFrame, Lod, MAX_DETAIL_BYTES, Pose, ReducedCodec},
    time::Micros,
};

/// The maximum number of samples in a [`Record`].
pub const MAX_RECORD_FRAMES: usize = 16;
/// The maximum number of records that share a header.
const GROUP_RECORDS_MAX: u8 = 15;
/// The bits of a record's first byte, above the form of its node reference.
const HAS_AIM: u8 = 1 << FORM_BITS;
const HAS_DETAIL: u8 = 2 << FORM_BITS;
/// The position of a count within the first byte of a record, and the second field of a header.
const COUNT_SHIFT: u32 = 4;

/// The source of consecutive records.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Group {
    /// The player whose trackers the records describe.
    pub player: PlayerId,
    /// The LOD of the records.
    pub lod: Lod,
    /// A whole millisecond of session time. No sample or detail of the records is newer.
    pub time: Micros,
}

/// An update of one tracker.
#[derive(Debug, Clone, Copy)]
pub struct Record<'a> {
    /// The tracked node.
    pub node: NodeRef,
    /// From 1 to [`MAX_RECORD_FRAMES`] samples at whole milliseconds, oldest first.
    pub frames: &'a [InputFrame],
    /// The aim pose at the group's time, relative to the grip pose.
    pub aim: Option<Pose>,
    /// The session time of the detail, and its bytes for
    /// [`decode_detail`](crate::input::decode_detail).
    pub detail: Option<(Micros, &'a [u8])>,
}

impl Record<'_> {
    /// Appends the record for use in `group`. Excess samples are omitted from the beginning, and
    /// nothing is written without samples.
    pub fn encode(&self, group: Group, out: &mut Vec<u8>) {
        let frames = &self.frames[self.frames.len().saturating_sub(MAX_RECORD_FRAMES)..];
        let Some(more) = frames.len().checked_sub(1) else {
            return;
        };
        let flags = self.aim.map_or(0, |_| HAS_AIM) | self.detail.map_or(0, |_| HAS_DETAIL);
        out.push(self.node.form() | flags | (more as u8) << COUNT_SHIFT);
        self.node.put(out);
        if let Some(pose) = &self.aim {
            aim::put(pose, out);
        }
        if let Some((stamp, packed)) = self.detail {
            put_varint(out, group.time.since(stamp).min(MAX_VALUE_AGE).0 as usize);
            put_varint(out, packed.len());
            out.extend_from_slice(packed);
        }
        let mut writer = BitWriter::new(out);
        ReducedCodec::of(group.lod).put(frames.iter(), group.time, &mut writer);
        writer.finish();
    }
}

/// An item of a [`TrackerBundle`].
#[derive(Debug, Clone, Copy)]
pub enum BundleItem<'a> {
    /// The player's trackers are about to change to this coarser LOD, which needs a longer
    /// playout delay.
    Notice(PlayerId, Lod),
    /// An update of one tracker, and how long it has waited in the server, up to 255 ms.
    Record(Group, Record<'a>, Micros),
}

/// A datagram with reduced trackers.
#[derive(Debug, Clone, Copy)]
pub struct TrackerBundle<'a> {
    /// The send time, in session time.
    pub sent_at: Micros,
    pub(super) body: &'a [u8],
}

impl TrackerBundle<'_> {
    /// Passes each item to `each`.
    ///
    /// # Errors
    /// Returns the first error of `each`, or a [`DecodeError`] if the bundle is malformed. Earlier
    /// items have already been passed on.
    pub fn read(
        &self,
        mut each: impl FnMut(BundleItem<'_>) -> Result<(), DecodeError>,
    ) -> Result<(), DecodeError> {
        let reader = &mut Reader::new(self.body);
        let mut frames = [InputFrame::default(); MAX_RECORD_FRAMES];
        while !reader.rest().is_empty() {
            let (player, byte) = (take_player(reader)?, reader.u8()?);
            let (lod, count) = (
                Lod::from_code(byte % (1 << COUNT_SHIFT))?,
                byte >> COUNT_SHIFT,
            );
            if count == 0 {
                each(BundleItem::Notice(player, lod))?;
                continue;
            }
            let age_ms = unzigzag(reader.varint_u32("age of a group")?);
            let time = Micros(self.sent_at.0 / 1_000 * 1_000).shifted(-1_000 * i64::from(age_ms));
            let group = Group { player, lod, time };
            let waited = Micros::from_millis(reader.u8()?.into());
            for _ in 0..count {
                each(BundleItem::Record(
                    group,
                    take_record(group, reader, &mut frames)?,
                    waited,
                ))?;
            }
        }
        Ok(())
    }
}

fn take_record<'a: 'b, 'b>(
    group: Group,
    reader: &mut Reader<'a>,
    frames: &'b mut [InputFrame; MAX_RECORD_FRAMES],
) -> Result<Record<'b>, DecodeError> {
    let first = reader.u8()?;
    let node = NodeRef::take(first % (1 << FORM_BITS), reader)?;
    let aim = (first & HAS_AIM != 0)
        .then(|| aim::take(reader))
        .transpose()?;
    let mut detail = None;
    if first & HAS_DETAIL != 0 {
        let age = reader.varint("age of a detail", MAX_VALUE_AGE.0 as usize)?;
        let length = reader.varint("detail", MAX_DETAIL_BYTES)?;
        detail = Some((group.time - Micros(age as u64), reader.take(length)?));
    }
    let (mut bits, mut count) = (BitReader::new(reader.rest()), 0);
    ReducedCodec::of(group.lod).take(
        usize::from(first >> COUNT_SHIFT) + 1,
        group.time,
        &mut bits,
        |frame| {
            frames[count] = frame;
            count += 1;
        },
    )?;
    reader.take(reader.rest().len() - bits.unread_bytes())?;
    Ok(Record {
        node,
        frames: &frames[..count],
        aim,
        detail,
    })
}

/// Builds a bundle in a reused buffer.
#[derive(Debug, Default)]
pub struct BundleWriter {
    out: Vec<u8>,
    sent_at: Micros,
    /// The last group, and the position of its count.
    group: Option<(Group, usize)>,
}

impl BundleWriter {
    /// The size of a bundle without items.
    pub const HEADER_BYTES: usize = 1 + 8;

    /// Starts a bundle at a session time.
    pub fn begin(&mut self, sent_at: Micros) {
        self.out.clear();
        self.out.push(KIND_BUNDLE);
        self.out.extend_from_slice(&sent_at.0.to_le_bytes());
        (self.sent_at, self.group) = (sent_at, None);
    }

    /// Adds an [encoded](Record::encode) record, or a [notice](BundleItem::Notice) of the group's
    /// LOD if `record` is empty. Returns `false` and changes nothing if the bundle would exceed
    /// `bytes_max`. `waited` is the time that the record has spent in the server.
    pub fn add(&mut self, group: Group, record: &[u8], waited: Micros, bytes_max: usize) -> bool {
        let before = self.out.len();
        let open = self.group.filter(|(last, at)| {
            *last == group && !record.is_empty() && self.out[*at] >> COUNT_SHIFT < GROUP_RECORDS_MAX
        });
        let count_at = match open {
            Some((_, at)) => at,
            None => self.put_header(group, (!record.is_empty()).then_some(waited)),
        };
        if self.out.len() + record.len() > bytes_max {
            self.out.truncate(before);
            return false;
        }
        self.group = (!record.is_empty()).then_some((group, count_at));
        self.out[count_at] += u8::from(!record.is_empty()) << COUNT_SHIFT;
        self.out.extend_from_slice(record);
        true
    }

    /// The encoded bundle, or `None` if it has no items.
    #[must_use]
    pub fn bytes(&self) -> Option<&[u8]> {
        (self.out.len() > Self::HEADER_BYTES).then_some(&self.out)
    }

    /// Returns the position of the count. A notice has no `waited`.
    fn put_header(&mut self, group: Group, waited: Option<Micros>) -> usize {
        put_varint_u32(&mut self.out, group.player.0);
        let count_at = self.out.len();
        self.out.push(group.lod.index() as u8);
        if let Some(waited) = waited {
            let age_ms =
                (self.sent_at.0 / 1_000).cast_signed() - (group.time.0 / 1_000).cast_signed();
            let age_ms = age_ms.clamp(i32::MIN.into(), i32::MAX.into()) as i32;
            put_varint_u32(&mut self.out, zigzag(age_ms));
            self.out
                .push(u8::try_from((waited.0 + 500) / 1_000).unwrap_or(u8::MAX));
        }
        count_at
    }
}
