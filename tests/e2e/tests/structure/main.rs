//! Checks the structural rules of the workspace. Each rule has a test that shows it can fail.

mod comments;
mod computed_names;
mod csharp;
mod cycles;
mod dependencies;
mod layers;
mod layout;
mod logic;
mod modules;
mod named_tests;
mod ownership;
mod quotes;
mod released_api;
mod style;
mod workspace;
