//! Windows wakes a program up to 15.6 ms late, unless it asks for more. In a game, Godot has asked.

#![allow(unsafe_code)]

#[link(name = "winmm")]
// SAFETY: the function is declared as Windows does; it takes any number, and has no other effect.
unsafe extern "system" {
    #[link_name = "timeBeginPeriod"]
    pub(crate) safe fn wake_within(milliseconds: u32) -> u32;
}
