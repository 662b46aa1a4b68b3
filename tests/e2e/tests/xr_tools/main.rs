//! Tests `SyncedXRTools` with the real Godot XR Tools. Players have no headset. Instead, the
//! scripts in `tests/godot/xr_tools` move controllers in Godot's `XRServer`, and XR Tools picks up,
//! throws and snaps as it does with real ones.
//!
//! XR Tools is not in this repository, so the tests are ignored by default. Set `GODOT_XR_TOOLS` to
//! its folder, and run `scripts/test` or pass `--include-ignored`. The tests of its demo need
//! that folder to be in a checkout of its repository.

mod demo;
mod hands;
mod jumps;
mod pickables;
mod room;
mod scenes;
mod snap_zones;
