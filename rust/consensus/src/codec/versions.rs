//! Peer protocol versions and version negotiation.

/// The newest supported version.
pub const PEER_VERSION: u8 = 2;
/// The oldest supported version. It will be the previous version once one has been released.
pub const PEER_VERSION_MIN: u8 = 2;

const _: () = assert!(PEER_VERSION_MIN == PEER_VERSION || PEER_VERSION_MIN + 1 == PEER_VERSION);

/// The range of versions that a server supports. Two servers use the newest version that both
/// support.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct PeerVersions {
    /// The oldest supported version.
    pub min: u8,
    /// The newest supported version.
    pub max: u8,
}

impl PeerVersions {
    /// The versions that this program supports.
    pub const OURS: Self = Self {
        min: PEER_VERSION_MIN,
        max: PEER_VERSION,
    };

    /// Whether a version is in the range.
    #[must_use]
    pub const fn contains(self, version: u8) -> bool {
        self.min <= version && version <= self.max
    }

    /// The newest version in both ranges.
    #[must_use]
    pub fn common(self, other: Self) -> Option<u8> {
        let newest = self.max.min(other.max);
        (newest >= self.min.max(other.min)).then_some(newest)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_newest_common_version_is_used_if_there_is_one() {
        let versions = |min, max| PeerVersions { min, max };
        assert_eq!(versions(1, 2).common(versions(2, 3)), Some(2));
        assert_eq!(versions(1, 2).common(versions(1, 1)), Some(1));
        assert_eq!(versions(1, 2).common(versions(3, 4)), None);
        assert_eq!(versions(3, 4).common(versions(1, 2)), None);
    }
}
