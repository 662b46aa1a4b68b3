//! What makes two reports of a body's contact the same.

use synced_protocol::{
    contact::{ContactClaim, ContactKind},
    mutation::ParentRef,
};

use crate::thresholds::CONTACTS_MAX;

/// What has happened to a body. Its copies meet the same target at different times and poses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum ReportedContact {
    /// A touch by the reporting player.
    Touch,
    /// A collision.
    Hit(ParentRef),
    /// An entry into an area.
    AreaEntry(ParentRef),
}

impl From<&ContactClaim> for ReportedContact {
    fn from(claim: &ContactClaim) -> Self {
        let target = || claim.target.collider.clone();
        match claim.kind {
            ContactKind::Touch => Self::Touch,
            ContactKind::Hit | ContactKind::Shot => Self::Hit(target()),
            ContactKind::AreaEntry => Self::AreaEntry(target()),
        }
    }
}

/// Appends to a list of at most [`CONTACTS_MAX`] items, which drops its oldest one.
pub(super) fn push_recent<T>(list: &mut Vec<T>, item: T) {
    if list.len() == CONTACTS_MAX {
        list.remove(0);
    }
    list.push(item);
}
