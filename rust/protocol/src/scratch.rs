//! Reused buffers for encoding. They are thread-local, because serializers take no context.

use std::cell::RefCell;

/// A larger buffer is freed, so that one large message does not hold memory forever.
const CAPACITY_MAX: usize = 8 * 1024;

thread_local! {
    /// A stack, because a value is encoded while its message is.
    static SPARE: RefCell<Vec<Vec<u8>>> = const { RefCell::new(Vec::new()) };
}

/// Lends an empty buffer to `write`.
pub(crate) fn with_buffer<T>(write: impl FnOnce(&mut Vec<u8>) -> T) -> T {
    let mut buffer = SPARE.with_borrow_mut(Vec::pop).unwrap_or_default();
    let result = write(&mut buffer);
    if buffer.capacity() <= CAPACITY_MAX {
        buffer.clear();
        SPARE.with_borrow_mut(|spare| spare.push(buffer));
    }
    result
}
