//! By default, Windows timers fire up to 15.6 ms late. The server requests a finer resolution, as
//! Godot does for a game.

#![allow(unsafe_code)]

#[link(name = "winmm")]
// SAFETY: the declaration matches the Windows API. The function accepts any value and only changes
// the timer resolution.
unsafe extern "system" {
    #[link_name = "timeBeginPeriod"]
    pub(crate) safe fn wake_within(milliseconds: u32) -> u32;
}
