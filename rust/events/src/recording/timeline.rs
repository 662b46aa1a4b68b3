//! Reads a recording in any order.

use std::io::{Read, Seek, SeekFrom};

use synced_protocol::time::Micros;

use super::{
    decoder::Decoder,
    entry::{Content, Description, Entry},
    error::{Damage, RecordingError},
    state::RoomState,
};

const CHUNK_BYTES: usize = 64 * 1024;
/// The distance between two keyframes in the file, until their memory is used up.
pub(super) const KEYFRAME_SPACING_MIN: u64 = 256 * 1024;
/// The most memory for the keyframes after the first, in bytes.
const KEYFRAMES_MEMORY_MAX: usize = 128 << 20;
/// What a keyframe costs even if its room is empty. This limits their number.
const KEYFRAME_BYTES_MIN: usize = 16 * 1024;

/// A recording with a position in it.
///
/// The entries stay in the source. Opening it reads them once, to check them and to keep copies of
/// the state as *keyframes*, so that a seek reads only the entries since the nearest one.
#[derive(Debug)]
pub struct Recording<R> {
    entries: Entries<R>,
    description: Description,
    first: Position,
    keyframes: Keyframes,
    /// The time and the end of the last valid entry.
    end: (Micros, u64),
    ending: Ending,
    position: Position,
    /// The entry at the position and its end, if it has been read and is not due yet.
    next: Option<(Entry, u64)>,
}

/// How a recording ends.
#[derive(Debug)]
pub enum Ending {
    /// The recorder has ended it.
    Complete,
    /// The file stops early, as after a crash or while it is still being written.
    Cut,
    /// The rest of the file cannot be read.
    Damaged(RecordingError),
}

/// The state behind an entry.
#[derive(Debug, Clone, Default)]
struct Position {
    state: RoomState,
    offset: u64,
}

#[derive(Debug)]
struct Keyframes {
    /// Each with its memory in bytes, oldest first.
    all: Vec<(Position, usize)>,
    spacing: u64,
    /// The offset from which the next keyframe is due.
    due: u64,
}

#[derive(Debug)]
struct Entries<R> {
    source: R,
    decoder: Decoder,
    chunk: Vec<u8>,
}

impl<R: Read + Seek> Recording<R> {
    /// Reads the whole source, and moves to the start. `is_canceled` is called between entries.
    ///
    /// # Errors
    /// Returns an error if the source fails, or has no valid first snapshot. A later cut or damage
    /// only shortens the recording: see [`ending`](Self::ending).
    pub fn open(source: R, is_canceled: impl Fn() -> bool) -> Result<Self, RecordingError> {
        let mut entries = Entries {
            source,
            decoder: Decoder::default(),
            chunk: vec![0; CHUNK_BYTES],
        };
        entries.move_to(0)?;
        let mut first = Position::default();
        let (start, offset) = entries.next()?.ok_or(RecordingError::Empty)?;
        let Content::Start(description) = start.content else {
            return Err(first.damaged(Damage::OutOfOrder));
        };
        first.offset = offset;
        let snapshot = entries.next()?.ok_or(RecordingError::Empty)?;
        if !matches!(snapshot.0.content, Content::Snapshot(_)) {
            return Err(first.damaged(Damage::OutOfOrder));
        }
        first.pass(&snapshot)?;

        let mut recording = Self {
            entries,
            description,
            keyframes: Keyframes {
                all: Vec::new(),
                spacing: KEYFRAME_SPACING_MIN,
                due: first.offset + KEYFRAME_SPACING_MIN,
            },
            end: (first.state.time(), first.offset),
            ending: Ending::Cut,
            position: first.clone(),
            first,
            next: None,
        };
        recording.ending = match recording.scan(is_canceled) {
            Err(damaged @ RecordingError::Damaged { .. }) => Ending::Damaged(damaged),
            ending => ending?,
        };
        recording.restore(recording.first.clone())?;
        Ok(recording)
    }

    /// What was recorded.
    pub const fn description(&self) -> &Description {
        &self.description
    }

    /// The session time of the first snapshot.
    pub const fn start(&self) -> Micros {
        self.first.state.time()
    }

    /// The session time of the last entry that can be played.
    pub const fn end(&self) -> Micros {
        self.end.0
    }

    /// Says why the recording ends early, or returns `None` if it is complete.
    pub fn warning(&self) -> Option<String> {
        let seconds = (self.end() - self.start()).as_secs_f64();
        match &self.ending {
            Ending::Complete => None,
            Ending::Cut => Some(format!(
                "the recording is cut off after {seconds:.1} s: the recorder did not finish it, \
                 or the copy is incomplete"
            )),
            Ending::Damaged(error) => Some(format!(
                "the recording ends early, after {seconds:.1} s, because {error}"
            )),
        }
    }

    /// How the recording ends.
    pub const fn ending(&self) -> &Ending {
        &self.ending
    }

    /// The state at the position.
    pub const fn state(&self) -> &RoomState {
        &self.position.state
    }

    /// Moves behind the last entry whose session time is at most `time`, or else to the start.
    ///
    /// # Errors
    /// Returns an error if the source fails or has changed, or once `is_canceled` returns `true`.
    pub fn seek(
        &mut self,
        time: Micros,
        is_canceled: impl Fn() -> bool,
    ) -> Result<(), RecordingError> {
        let keyframe = self.keyframes.before(time).unwrap_or(&self.first);
        if self.state().time() > time || self.position.offset < keyframe.offset {
            self.restore(keyframe.clone())?;
        }
        while self.next_until(time)?.is_some() {
            if is_canceled() {
                return Err(RecordingError::Canceled);
            }
        }
        Ok(())
    }

    /// Moves behind the next entry and returns it, unless it is later than the session time `time`.
    ///
    /// # Errors
    /// Returns an error if the source fails or has changed.
    pub fn next_until(&mut self, time: Micros) -> Result<Option<Entry>, RecordingError> {
        if self.next.is_none() && self.position.offset < self.end.1 {
            self.next = self.entries.next()?;
        }
        let Some(next) = self.next.take_if(|(entry, _)| entry.time <= time) else {
            return Ok(None);
        };
        self.position.pass(&next)?;
        Ok(Some(next.0))
    }

    fn scan(&mut self, is_canceled: impl Fn() -> bool) -> Result<Ending, RecordingError> {
        while let Some(next) = self.entries.next()? {
            if is_canceled() {
                return Err(RecordingError::Canceled);
            }
            self.position.pass(&next)?;
            self.end = (self.state().time(), self.position.offset);
            if matches!(next.0.content, Content::End) {
                return Ok(Ending::Complete);
            }
            self.keyframes.offer(&self.position);
        }
        Ok(Ending::Cut)
    }

    fn restore(&mut self, position: Position) -> Result<(), RecordingError> {
        self.entries.move_to(position.offset)?;
        (self.position, self.next) = (position, None);
        Ok(())
    }
}

impl Position {
    fn pass(&mut self, (entry, end): &(Entry, u64)) -> Result<(), RecordingError> {
        let applied = self.state.apply(entry);
        applied.map_err(|damage| self.damaged(damage))?;
        self.offset = *end;
        Ok(())
    }

    const fn damaged(&self, damage: Damage) -> RecordingError {
        let offset = self.offset;
        RecordingError::Damaged { offset, damage }
    }
}

impl Keyframes {
    /// Keeps a copy if one is due. Without memory for it, every other keyframe is dropped.
    fn offer(&mut self, position: &Position) {
        if position.offset < self.due {
            return;
        }
        let bytes = KEYFRAME_BYTES_MIN + position.state.memory_bytes();
        self.all.push((position.clone(), bytes));
        while self.memory_bytes() > KEYFRAMES_MEMORY_MAX {
            self.all = self.all.drain(..).skip(1).step_by(2).collect();
            self.spacing = self.spacing.saturating_mul(2);
        }
        self.due = position.offset.saturating_add(self.spacing);
    }

    fn memory_bytes(&self) -> usize {
        self.all.iter().map(|(_, bytes)| bytes).sum()
    }

    fn before(&self, time: Micros) -> Option<&Position> {
        let after = self
            .all
            .partition_point(|(position, _)| position.state.time() <= time);
        self.all[..after].last().map(|(position, _)| position)
    }
}

impl<R: Read + Seek> Entries<R> {
    /// Returns the next entry and its end, or `None` at the end of the source.
    fn next(&mut self) -> Result<Option<(Entry, u64)>, RecordingError> {
        loop {
            if let Some(entry) = self.decoder.poll()? {
                return Ok(Some((entry, self.decoder.offset())));
            }
            match self.source.read(&mut self.chunk)? {
                0 => return Ok(None),
                read => self.decoder.push(&self.chunk[..read]),
            }
        }
    }

    fn move_to(&mut self, offset: u64) -> Result<(), RecordingError> {
        self.source.seek(SeekFrom::Start(offset))?;
        self.decoder = self.decoder.behind(offset);
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn keyframes_are_thinned_out_evenly_when_their_memory_is_used_up() {
        let mut keyframes = Keyframes {
            all: Vec::new(),
            spacing: 1,
            due: 0,
        };
        let count = 2 * (KEYFRAMES_MEMORY_MAX / KEYFRAME_BYTES_MIN) as u64 + 100;
        for offset in 0..count {
            let state = RoomState::default();
            keyframes.offer(&Position { state, offset });
        }
        assert!(keyframes.memory_bytes() <= KEYFRAMES_MEMORY_MAX);
        let mut pairs = keyframes.all.windows(2);
        assert!(pairs.all(|pair| pair[1].0.offset - pair[0].0.offset < 8));
        assert!(keyframes.memory_bytes() >= KEYFRAMES_MEMORY_MAX / 2);
    }
}
