//! The values that a node had when it began to wait for its binding.

use crate::engine::{property::PropertyTarget, raw::EngineValue, variant};

#[derive(Debug, Clone)]
struct Sample {
    target: PropertyTarget,
    value: EngineValue,
    /// Whether another value counts as a script's write.
    is_watched: bool,
}

impl Sample {
    fn is_written(&self) -> bool {
        self.is_watched && (self.target.read_anywhere()).is_some_and(|value| value != self.value)
    }
}

/// Tells a script's writes to a waiting node from the values that its scene has given it. The
/// methods that compare values run getters.
#[derive(Debug, Clone, Default)]
pub(crate) struct Snapshot(Vec<Sample>);

impl Snapshot {
    /// Reads the properties. Each comes with whether only scripts change it.
    pub(crate) fn of(properties: impl Iterator<Item = (PropertyTarget, bool)>) -> Self {
        let samples = properties.map(|(target, is_watched)| Sample {
            value: variant::copy(&target.get()),
            target,
            is_watched,
        });
        Self(samples.collect())
    }

    pub(crate) fn has_writes(&self) -> bool {
        self.0.iter().any(Sample::is_written)
    }

    pub(crate) fn is_written(&self, index: usize) -> bool {
        self.0.get(index).is_some_and(Sample::is_written)
    }

    /// Keeps watching only what scripts have written, because the session is about to change the
    /// node.
    pub(crate) fn close(&mut self) {
        for sample in &mut self.0 {
            sample.is_watched = sample.is_written();
        }
    }

    /// The value of a property before the wait.
    pub(crate) fn value(&self, index: usize) -> Option<&EngineValue> {
        self.0.get(index).map(|sample| &sample.value)
    }

    /// Like [`Self::value`], if a script has written the property before [`Self::close`].
    pub(crate) fn overwritten(&self, index: usize) -> Option<&EngineValue> {
        self.value(index).filter(|_| self.0[index].is_watched)
    }
}
