//! Sets a property to its confirmed value.

use smallvec::SmallVec;

use super::confirm::{self, ReadBack};
use crate::{
    engine::property::PropertyWrite,
    state::{PropertyKey, SessionHandle, SessionState},
};

/// Sets a confirmed property and reads it back. May run scripts.
///
/// A script's setter may write other properties of the node, for example to reload a weapon when it
/// is selected. The player who set the property has already run the setter and sent those changes
/// too, so the side effects are reverted here and not proposed.
pub(crate) fn set_confirmed(
    session: &SessionHandle,
    write: &PropertyWrite,
    at: PropertyKey,
) -> ReadBack {
    let mut others = SmallVec::<_, 8>::new();
    let is_scripted = write.target.is_scripted();
    if is_scripted {
        session.with(|state| {
            state.write_order.begin_applying(at.node);
            others.extend(confirm::other_confirmed(state, at));
        });
    }
    let others: SmallVec<_, 8> = others
        .into_iter()
        .filter_map(|(at, target)| {
            let value = target.read()?;
            Some((at, PropertyWrite { target, value }))
        })
        .collect();
    write.apply();
    for (at, before) in others {
        if before.target.get() != before.value {
            before.apply();
            let read_back = ReadBack::new(at, before.target.get());
            session.with(|state| confirm::read_back(state, read_back));
        }
    }
    let read_back = ReadBack::new(at, write.target.get());
    if is_scripted {
        session.with(|state| state.write_order.end_applying());
    }
    read_back
}

/// Applies `update` to the state, and sets the property if it returns a write. May run scripts.
pub(crate) fn show_confirmed(
    session: &SessionHandle,
    at: PropertyKey,
    update: impl FnOnce(&mut SessionState) -> Option<PropertyWrite>,
) {
    if let Some(write) = session.with(update) {
        let read_back = set_confirmed(session, &write, at);
        session.with(|state| confirm::read_back(state, read_back));
    }
}
