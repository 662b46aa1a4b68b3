//! The recent samples of one tracker, and their reduction to a level of detail.

use std::collections::VecDeque;

use glam::{Quat, Vec4};
use synced_protocol::{
    curve::Curve,
    id::NodeId,
    input::{DetailKind, InputFrame, Lod, MAX_DETAIL_BYTES, Pose, ReducedCodec},
    limits::MAX_DATAGRAM_BYTES,
    live::{BlockKind, Group, MAX_RECORD_FRAMES, MAX_VALUE_AGE, NodeRef, Record},
    time::Micros,
};

/// Leaves room for the headers. A record that fits in no bundle would block a receiver's queue.
const RECORD_BYTES_MAX: usize = MAX_DATAGRAM_BYTES - 64;
/// The maximum number of samples, which covers the longest interval at 1 kHz.
const HISTORY_MAX: usize = 512;
/// The number of button changes and jumps that a record repeats at most.
const EVENTS_MAX: usize = 4;
const NEW_FRAMES_MAX: usize = MAX_RECORD_FRAMES - EVENTS_MAX;
/// The number of further records that carry an event, or the last sample of a stream.
const REPEATS: u8 = 2;
/// Events are repeated as if the interval were at least this long, because losses come in bursts.
const EVENT_INTERVAL_MIN: Micros = Micros::from_millis(40);
/// A jump is repeated for at least this long. A receiver that misses it shows the hand in flight.
const JUMP_REPEAT_TIME: Micros = Micros::from_millis(500);
/// A curve may err by this many meters per second of its LOD's delay. The delay itself puts a
/// lively hand twice as far from where it is, so bytes are better spent on a higher rate.
const ERROR_M_PER_S: f32 = 0.35;
/// The share of an LOD's error that the server may use. The rest is left to the sender.
const ERROR_SHARE: f32 = 0.7;
/// The number of samples against which a curve is checked. Hands are too slow to need more.
const CHECKS_MAX: usize = 24;
/// An analog axis counts as a movement of this length, in meters.
const AXIS_TRAVEL_M: f32 = 0.02;
/// An unchanged aim is repeated after this many intervals.
const AIM_REFRESH_INTERVALS: u64 = 32;

#[derive(Debug)]
pub(super) struct Track {
    node: NodeId,
    name: NodeRef,
    heard_at: Micros,
    /// The newest sample, and earlier ones that an LOD still needs, at whole milliseconds.
    frames: Vec<InputFrame>,
    /// The time of the newest sample before rounding.
    newest: Micros,
    /// The latest samples at which a button changed or the tracker jumped.
    events: VecDeque<InputFrame>,
    aim: Option<(Micros, Pose)>,
    /// The newest detail of each kind, and its time.
    details: [(Micros, Vec<u8>); DetailKind::COUNT],
    cursors: [Cursor; Lod::COUNT],
}

/// What the receivers of one LOD have been sent.
#[derive(Debug, Clone, Copy, Default)]
struct Cursor {
    /// The last sample, as they have decoded it.
    anchor: Option<InputFrame>,
    repeats: u8,
    aim: Option<Pose>,
    aim_sent_at: Micros,
    detail_stamps: [Micros; DetailKind::COUNT],
}

/// The buffers that all tracks share.
#[derive(Debug, Default)]
pub(super) struct Reducer {
    /// The selected samples as receivers decode them, each with its index among the new ones.
    kept: Vec<(usize, InputFrame)>,
    frames: Vec<InputFrame>,
    record: Vec<u8>,
}

impl Track {
    pub(super) fn new(node: NodeId) -> Self {
        Self {
            node,
            name: node.into(),
            heard_at: Micros::ZERO,
            frames: Vec::new(),
            newest: Micros::ZERO,
            events: VecDeque::new(),
            aim: None,
            details: Default::default(),
            cursors: Default::default(),
        }
    }

    pub(super) const fn node(&self) -> NodeId {
        self.node
    }

    pub(super) const fn heard_at(&self) -> Micros {
        self.heard_at
    }

    /// Stores what is new in a block. `frames` are the samples of an input block.
    pub(super) fn add(
        &mut self,
        now: Micros,
        name: NodeRef,
        block: &BlockKind<'_>,
        frames: &[InputFrame],
    ) {
        (self.name, self.heard_at) = (name, now);
        match *block {
            BlockKind::Input { .. } => frames.iter().for_each(|frame| self.add_frame(frame)),
            BlockKind::Aim { stamp, aim } if self.aim.is_none_or(|(newest, _)| newest < stamp) => {
                self.aim = Some((stamp, aim))
            }
            BlockKind::Detail { stamp, packed } => {
                if let Ok(kind) = DetailKind::of(packed)
                    && let (newest, bytes) = &mut self.details[kind as usize]
                    && *newest < stamp
                    && packed.len() <= MAX_DETAIL_BYTES
                {
                    *newest = stamp;
                    packed.clone_into(bytes);
                }
            }
            _ => {}
        }
    }

    fn add_frame(&mut self, frame: &InputFrame) {
        let (at, last) = (whole_millisecond(frame.sampled_at), self.frames.last());
        let is_event = frame.is_jump
            || last.is_some_and(|last| last.controls.buttons != frame.controls.buttons);
        if last.is_some_and(|last| at <= last.sampled_at)
            && !(is_event && frame.sampled_at > self.newest)
        {
            return;
        }
        // An event must not share the time of the previous sample, or receivers would ignore it.
        let at = last.map_or(at, |last| at.max(last.sampled_at + Micros(1_000)));
        let seconds = at.since(frame.sampled_at).as_secs_f64() as f32;
        let half_turn = Quat::from_vec4((frame.angular_velocity * seconds / 2.0).extend(1.0));
        self.newest = frame.sampled_at;
        let frame = InputFrame {
            sampled_at: at,
            position: frame.position + frame.linear_velocity * seconds,
            orientation: (half_turn * frame.orientation).normalize(),
            ..*frame
        };
        if self.frames.len() == HISTORY_MAX {
            self.frames.drain(..HISTORY_MAX / 8);
        }
        self.frames.push(frame);
        if is_event {
            if self.events.len() == EVENTS_MAX {
                self.events.pop_front();
            }
            self.events.push_back(frame);
        }
    }

    /// Drops the samples that no LOD in use needs, and resets the other LODs.
    pub(super) fn trim(&mut self, is_used: impl Fn(Lod) -> bool) {
        let mut needed = self.frames.len().saturating_sub(1);
        for (lod, cursor) in Lod::all().zip(&mut self.cursors).skip(1) {
            if is_used(lod) {
                let sent_until = cursor
                    .anchor
                    .map_or(Micros::ZERO, |anchor| anchor.sampled_at);
                needed = needed.min(
                    self.frames
                        .partition_point(|frame| frame.sampled_at <= sent_until),
                );
            } else if cursor.anchor.is_some() {
                *cursor = Cursor::default();
            }
        }
        self.frames.drain(..needed);
    }

    /// Encodes what has changed since the last record of the group's LOD, if anything. Also
    /// returns whether the record has a new button change or jump.
    pub(super) fn encode<'a>(
        &mut self,
        group: Group,
        reducer: &'a mut Reducer,
    ) -> Option<(&'a [u8], bool)> {
        let (lod, newest) = (group.lod, self.frames.last()?.sampled_at);
        let (cursor, interval) = (&mut self.cursors[lod.index()], lod.interval());
        let sent_until = cursor
            .anchor
            .map_or(newest - interval, |anchor| anchor.sampled_at);
        let new = &self.frames[self
            .frames
            .partition_point(|frame| frame.sampled_at <= sent_until)..];

        // Details matter less than poses, and are much larger.
        let slow_interval = Micros(interval.0 * (lod.index() as u64).saturating_sub(3).max(1));
        let aim = self.aim.map(|(_, aim)| aim).filter(|aim| {
            let wait = if cursor.aim == Some(*aim) {
                Micros(interval.0 * AIM_REFRESH_INTERVALS)
            } else {
                slow_interval
            };
            group.time.since(cursor.aim_sent_at) >= wait
        });
        // A record has one detail, so the kinds take turns.
        let details = self.details.iter().zip(&mut cursor.detail_stamps);
        let detail = details
            .filter(|((stamp, _), sent)| {
                *stamp > **sent && group.time + interval > **sent + slow_interval
            })
            .filter(|((stamp, _), _)| group.time.since(*stamp) < MAX_VALUE_AGE)
            .min_by_key(|(_, sent)| **sent)
            .map(|((stamp, bytes), sent)| {
                *sent = *stamp;
                (*stamp, &bytes[..])
            });
        if new.is_empty() && cursor.repeats == 0 && detail.is_none() {
            return None;
        }
        if aim.is_some() {
            (cursor.aim, cursor.aim_sent_at) = (aim, group.time);
        }
        cursor.repeats = if new.is_empty() {
            cursor.repeats.saturating_sub(1)
        } else {
            REPEATS
        };

        let repeated = |event: &&InputFrame| is_repeated(event, interval, sent_until);
        reducer.frames.clear();
        reducer.frames.extend(self.events.iter().filter(repeated));
        reducer.select(lod, cursor.anchor, new);
        cursor.anchor = reducer
            .kept
            .last()
            .map(|(_, frame)| *frame)
            .or(cursor.anchor);
        if new.is_empty() {
            reducer.frames.extend(cursor.anchor);
        }
        let has_event = self
            .events
            .back()
            .is_some_and(|event| event.sampled_at > sent_until);
        Some((reducer.finish(self.name, aim, detail, group), has_event))
    }

    /// Encodes the newest state for a receiver that knows nothing about the tracker. Details
    /// follow by themselves, because their sender repeats them.
    pub(super) fn encode_whole<'a>(
        &self,
        group: Group,
        reducer: &'a mut Reducer,
    ) -> Option<&'a [u8]> {
        reducer.frames.clear();
        reducer.frames.push(*self.frames.last()?);
        Some(reducer.finish(self.name, self.aim.map(|(_, aim)| aim), None, group))
    }

    /// The time of the newest sample.
    pub(super) fn time(&self) -> Micros {
        self.frames
            .last()
            .map_or(Micros::ZERO, |frame| frame.sampled_at)
    }
}

impl Reducer {
    /// Appends those of the `new` samples from which receivers can interpolate the others: the
    /// last one, the events, and then the worst one of each curve until all curves are good enough.
    fn select(&mut self, lod: Lod, anchor: Option<InputFrame>, new: &[InputFrame]) {
        let codec = ReducedCodec::of(lod);
        let is_essential = |index: &usize| {
            let before = index
                .checked_sub(1)
                .map(|before| &new[before])
                .or(anchor.as_ref());
            let frame = &new[*index];
            // Receivers extrapolate until a jump, so they need the last sample before it.
            frame.is_jump
                || before.is_none_or(|before| before.controls.buttons != frame.controls.buttons)
                || new.get(index + 1).is_none_or(|next| next.is_jump)
        };
        let essential = (0..new.len())
            .rev()
            .filter(is_essential)
            .take(NEW_FRAMES_MAX);
        self.kept.clear();
        self.kept
            .extend(essential.map(|index| (index, codec.round(&new[index]))));
        self.kept.reverse();
        let (mut from, mut start, mut next) = (anchor, 0, 0);
        while let Some(&(end, to)) = self.kept.get(next)
            && self.kept.len() < NEW_FRAMES_MAX
        {
            match from.and_then(|from| worst(lod, &from, &to, &new[start..end])) {
                Some(offset) => self
                    .kept
                    .insert(next, (start + offset, codec.round(&new[start + offset]))),
                None => (from, start, next) = (Some(to), end + 1, next + 1),
            }
        }
        self.frames
            .extend(self.kept.iter().map(|(index, _)| new[*index]));
    }

    fn finish(
        &mut self,
        node: NodeRef,
        aim: Option<Pose>,
        detail: Option<(Micros, &[u8])>,
        group: Group,
    ) -> &[u8] {
        self.record.clear();
        Record {
            node,
            frames: &self.frames,
            aim,
            detail,
        }
        .encode(group, &mut self.record);
        if detail.is_some() && self.record.len() > RECORD_BYTES_MAX {
            return self.finish(node, aim, None, group);
        }
        &self.record
    }
}

/// Whether a button change or jump was sent so recently that the next record repeats it.
fn is_repeated(event: &InputFrame, interval: Micros, sent_until: Micros) -> bool {
    let span = Micros(interval.max(EVENT_INTERVAL_MIN).0 * u64::from(REPEATS));

    let span = if event.is_jump {
        span.max(JUMP_REPEAT_TIME)
    } else {
        span
    };
    (sent_until - span..=sent_until).contains(&event.sampled_at)
}

/// Returns the index of the sample that is furthest from a curve, if any is too far for the LOD.
fn worst(lod: Lod, from: &InputFrame, to: &InputFrame, between: &[InputFrame]) -> Option<usize> {
    let curve = (!between.is_empty()).then(|| Curve::between(from, to))?;
    let lever = lod.position_error_m() / lod.orientation_error_rad();
    let axes = |frame: &InputFrame| {
        let controls = frame.controls;
        Vec4::new(
            controls.trigger,
            controls.grip,
            controls.stick[0],
            controls.stick[1],
        )
    };
    let error_max =
        lod.position_error_m() * ERROR_SHARE + lod.delay().as_secs_f64() as f32 * ERROR_M_PER_S;
    let mut worst = (None, error_max);
    for (index, frame) in between
        .iter()
        .enumerate()
        .step_by(between.len().div_ceil(CHECKS_MAX))
    {
        let shown = curve.at(frame.sampled_at);
        let angle = 2.0
            * (shown.orientation * frame.orientation.conjugate())
                .xyz()
                .length();
        let axis = (axes(&shown) - axes(frame)).abs().max_element();
        let error = shown
            .position
            .distance(frame.position)
            .max(angle * lever)
            .max(axis * AXIS_TRAVEL_M);
        if error > worst.1 {
            worst = (Some(index), error);
        }
    }
    worst.0
}

/// Rounds up, so that a button never changes earlier than at the exact LOD.
pub(super) const fn whole_millisecond(time: Micros) -> Micros {
    Micros(time.0.div_ceil(1_000).saturating_mul(1_000))
}

#[cfg(test)]
mod tests {
    use glam::Vec3;
    use synced_protocol::{id::PlayerId, input::Controls, live::BundleWriter};

    use super::*;

    #[test]
    fn the_largest_record_fits_in_a_bundle() {
        let mut reducer = Reducer::default();
        for sign in [1.0, -1.0].repeat(MAX_RECORD_FRAMES) {
            reducer.frames.push(InputFrame {
                position: Vec3::MAX * sign,
                linear_velocity: Vec3::MAX,
                angular_velocity: Vec3::MAX,
                controls: Controls {
                    buttons: sign as u16,
                    trigger: sign,
                    grip: sign,
                    stick: [sign; 2],
                },
                ..InputFrame::default()
            });
        }
        let group = Group {
            player: PlayerId(u32::MAX),
            lod: Lod::FINEST_REDUCED,
            time: Micros::from_secs(1_000_000),
        };
        let detail = Some((Micros::ZERO, &[0; MAX_DETAIL_BYTES][..]));
        let record = reducer.finish(NodeRef::Own(u32::MAX), Some(Pose::default()), detail, group);
        let mut writer = BundleWriter::default();
        writer.begin(Micros::ZERO);
        assert!(writer.add(group, record, Micros::ZERO, MAX_DATAGRAM_BYTES));
    }
}
