//! Tests of the extension in real Godot processes, against a real server, over real sockets.
//!
//! Each test starts players from the project `tests/godot/e2e` and sends them GDScript, which can
//! use the functions in `player/words.gd`. No test asserts a duration. The files of each test's
//! last run are in `target/runs`.

mod apply;
mod avatars;
mod between_rooms;
mod bodies;
mod cache;
mod calls;
mod carrying;
mod csharp;
mod demo_portal;
mod devices;
mod docs;
mod editor;
mod first_guide;
mod frame_allocations;
mod freeing;
mod freeing_by_scripts;
mod game_logic_guide;
mod game_servers;
mod grabbing;
mod guests;
mod harness;
mod host_role;
mod hostile;
mod hosting;
mod joining;
mod leaving;
mod live;
mod local_network;
mod many_players;
mod messages;
mod migration_guide;
mod mods;
mod monitors;
mod motion;
mod network_conditions;
mod ordering;
mod own_ways;
mod peer_conformance;
mod recording;
mod rejections;
mod reloading;
mod repairing;
mod rooms;
mod saved_worlds;
mod scene_rules;
mod scenes;
mod setters;
mod shared_physics;
mod single_player;
mod spawn_poses;
mod testing;
mod tokens;
mod tracker;
mod tracker_settings;
mod trajectory;
mod transactions;
mod tree_conflicts;
mod values;
mod vault_guide;
mod visibility;
mod visibility_guide;
mod voice;
