//! Sets a property to what the session has confirmed.

use smallvec::SmallVec;

use super::confirm::ReadBack;
use crate::{classes::session::with_state, engine::property::PropertyWrite, state::PropertyKey};

/// Sets a confirmed property and reads it again; may run scripts.
///
/// A script's setter may write other properties of the node, as one that fills a weapon when it is chosen. Whoever set the property has run
/// it already and sent both, so those go back to what they were, and are not proposed.
pub(crate) fn set_confirmed(write: &PropertyWrite, at: PropertyKey) -> ReadBack {
    let mut others = SmallVec::<[_; 8]>::new();
    let is_scripted = write.target.is_scripted();
    if is_scripted {
        with_state(|state| {
            state.write_order.begin_applying(at.node);
            others.extend(state.other_confirmed(at));
        });
    }
    let others: SmallVec<[_; 8]> = others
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
            with_state(|state| state.read_back(read_back));
        }
    }
    let read_back = ReadBack::new(at, write.target.get());
    if is_scripted {
        with_state(|state| state.write_order.end_applying());
    }
    read_back
}
