//! State that the main thread shares with callbacks from the engine.

use std::{
    cell::{Ref, RefCell},
    rc::Rc,
};

/// A reference-counted value.
///
/// No script may run while the value is borrowed, because the script may call back into the
/// extension and borrow the value again.
#[derive(Debug, Default)]
pub(crate) struct Shared<T>(Rc<RefCell<T>>);

impl<T> Shared<T> {
    pub(crate) fn new(value: T) -> Self {
        Self(Rc::new(RefCell::new(value)))
    }

    /// Borrows the value for the duration of `f`, which must not run a script.
    pub(crate) fn with<R>(&self, f: impl FnOnce(&mut T) -> R) -> R {
        f(&mut self.0.borrow_mut())
    }

    /// Borrows the value for reading. No script may run until the guard is dropped.
    pub(crate) fn borrow(&self) -> Ref<'_, T> {
        self.0.borrow()
    }
}

impl<T> Clone for Shared<T> {
    fn clone(&self) -> Self {
        Self(Rc::clone(&self.0))
    }
}
