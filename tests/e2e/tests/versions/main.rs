//! The files of earlier releases, opened by the current one.

mod files;
mod scene;
