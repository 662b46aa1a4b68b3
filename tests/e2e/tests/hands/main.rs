//! Replicates two hands between Godot processes over bad networks, and compares their accuracy with
//! `MultiplayerSynchronizer`.

mod comparison;
mod headset;
mod marks;
mod packets;
