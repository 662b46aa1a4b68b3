//! The model of a synced property: a register whose version is the log index of its last write.

use super::checker::{Model, Operation};

/// One property, with its version at the start of the history.
#[derive(Debug, Clone, Default)]
pub struct Register {
    begins_at: u64,
    /// Every version in the history, sorted. Skipping one would leave no position for its write.
    known_versions: Vec<u64>,
}

impl Register {
    /// Creates the model for a history. The history's versions are used only to speed up the
    /// search.
    #[must_use]
    pub fn of(begins_at: u64, history: &[Operation<RegisterInput, RegisterResponse>]) -> Self {
        let known_versions =
            |operation: &Operation<RegisterInput, RegisterResponse>| match operation.response {
                Some((_, RegisterResponse::Written(version))) => Some(version),
                _ => None,
            };
        let mut known_versions: Vec<u64> = history.iter().filter_map(known_versions).collect();
        known_versions.sort_unstable();
        Self {
            begins_at,
            known_versions,
        }
    }

    /// Returns whether no known version lies between `state` and `version`.
    fn is_next(&self, state: RegisterVersion, version: u64) -> bool {
        let index = self
            .known_versions
            .partition_point(|known_versions| *known_versions <= state.floor());
        self.known_versions
            .get(index)
            .is_none_or(|next| *next == version)
    }
}

/// A write, with or without a guard.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RegisterInput {
    /// Writes unconditionally.
    Write,
    /// Writes only if the property still has this version.
    WriteIf(u64),
}

/// The response to a write.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RegisterResponse {
    /// The write succeeded, and this is the new version.
    Written(u64),
    /// The guard failed because the property had another version.
    Refused,
}

/// The model's knowledge of the property's version.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum RegisterVersion {
    /// The version is exactly this.
    Is(u64),
    /// The version is greater than this, but unknown because the last write got no response.
    Above(u64),
}

impl RegisterVersion {
    /// Returns whether the version may equal `version`.
    const fn may_be(self, version: u64) -> bool {
        match self {
            Self::Is(known) => known == version,
            Self::Above(known) => version > known,
        }
    }

    /// The lower bound.
    const fn floor(self) -> u64 {
        match self {
            Self::Is(known) | Self::Above(known) => known,
        }
    }
}

impl Model for Register {
    type Input = RegisterInput;
    type Response = RegisterResponse;
    type State = RegisterVersion;

    fn initial_state(&self) -> RegisterVersion {
        RegisterVersion::Is(self.begins_at)
    }

    fn step(
        &self,
        state: &RegisterVersion,
        input: &RegisterInput,
        response: Option<&RegisterResponse>,
    ) -> Option<RegisterVersion> {
        // A lower bound of the version before the write.
        let before = match *input {
            RegisterInput::Write => Some(state.floor()),
            RegisterInput::WriteIf(version) => state.may_be(version).then_some(version),
        };
        match (response, before) {
            (Some(RegisterResponse::Written(version)), Some(before)) => {
                let follows = *version > before && self.is_next(*state, *version);
                follows.then_some(RegisterVersion::Is(*version))
            }
            (Some(RegisterResponse::Written(_)), None) => None,
            (Some(RegisterResponse::Refused), _) => {
                let must_hold = match *input {
                    RegisterInput::Write => true,
                    RegisterInput::WriteIf(version) => *state == RegisterVersion::Is(version),
                };
                (!must_hold).then_some(*state)
            }
            (None, Some(before)) => Some(RegisterVersion::Above(before)),
            (None, None) => Some(*state),
        }
    }
}
