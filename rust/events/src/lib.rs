//! A room's changes as CloudEvents, and recordings of them.
