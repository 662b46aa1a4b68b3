//! Turns the speakers' mono samples into stereo, on the voice thread.

use glam::Vec3;
use synced_protocol::time::Micros;
use synced_transport::clock;
use synced_voice::{Hrtf, RenderLoad, Spatializer, VoiceError};

/// What the binaural rendering of all speakers shares.
pub(super) struct Ears {
    /// `None` once voices can only be panned.
    hrtf: Option<Hrtf>,
    samples: Vec<[f32; 2]>,
    load: RenderLoad,
    /// The time that rendering has taken in this tick.
    spent: Micros,
    fault: Option<VoiceError>,
}

impl Ears {
    pub(super) fn new(hrtf: Option<Hrtf>) -> Self {
        Self {
            hrtf,
            samples: Vec::new(),
            load: RenderLoad::default(),
            spent: Micros::ZERO,
            fault: None,
        }
    }

    /// Renders one speaker, whose state is `spatializer`. Without a direction, both ears get the
    /// same samples.
    pub(super) fn render(
        &mut self,
        spatializer: &mut Option<Spatializer>,
        direction: Option<Vec3>,
        mono: &[f32],
    ) -> &[[f32; 2]] {
        self.samples.clear();
        self.samples.extend(mono.iter().map(|sample| [*sample; 2]));
        let Some((hrtf, direction)) = self.hrtf.as_ref().zip(direction) else {
            *spatializer = None;
            return &self.samples;
        };
        let start = clock::now();
        let spatializer = match spatializer {
            Some(spatializer) => Ok(spatializer),
            none => Spatializer::new(hrtf).map(|new| none.insert(new)),
        };
        let outcome =
            spatializer.and_then(|ready| ready.render(direction, mono, &mut self.samples));
        self.fault = self.fault.take().or(outcome.err());
        self.spent = self.spent + clock::now().since(start);
        &self.samples
    }

    /// Ends a tick. Returns why binaural rendering has stopped for good, once.
    pub(super) fn end_tick(&mut self) -> Option<VoiceError> {
        self.load
            .record(clock::now(), std::mem::take(&mut self.spent));
        let too_slow = self.load.is_too_high().then_some(VoiceError::TooSlow);
        let fault = self.fault.take().or(too_slow)?;
        self.hrtf.take().map(|_| fault)
    }
}
