//! One player's copy of the session's nodes, and the life of each of them in that player's tree.
//!
//! A game reports what its tree and the log have done, and executes the commands that result:
//!
//! ```text
//! let mut work = handle(&mut game, event);
//! while let Some(command) = poll(&mut game, &mut work) {
//!     execute(command); // may run scripts, which may cause further events
//! }
//! ```
//!
//! | type | purpose |
//! |---|---|
//! | [`Lives`] | the state of each node, which only [`handle`] and [`poll`] change |
//! | [`LifeEvent`], [`TreeCommand`] | their input and their output |
//! | [`Tree`], [`Game`] | what the extension and the simulator implement |
//! | [`ReplicatedNodes`] | the session's nodes, whether or not the tree has them |
//! | [`Attachments`] | the holders that this game shows for them |
//! | [`SessionClock`] | the times at which it shows the other players |
//! | [`PendingProposals`] | this player's undecided changes |
//! | [`pace::Pace`] | the rate at which this player may propose them |
//! | [`SessionRoster`], [`SessionQueries`] | the players and their rights |
//! | [`LevelState`], [`levels`] | this player's levels and rounds |
//!
//! Times are local. The crate reads no clock, and runs no script.

mod attachments;
mod clock;
mod engine;
mod former_paths;
mod game;
pub mod grips;
mod label;
mod level_state;
pub mod levels;
mod life;
mod node_map;
pub mod pace;
mod pool_name;
mod property_key;
mod proposals;
mod queries;
mod references;
mod reparent_limit;
mod replicated;
mod roster;
mod tick_stamp;
pub mod tree;
mod turns;
pub mod values;
pub mod visits;
mod write_order;

pub use attachments::{Attachments, Hit, MountedNode};
pub use clock::{PlayoutTimes, SessionClock};
pub use engine::{Departure, Home, Instance, Presence, Tree};
pub use former_paths::FormerPaths;
pub use game::{Game, Link, LinkStatus};
pub use label::{DataLabel, Label, OperationLabel, PartLabel, TransactionLabel};
pub use level_state::LevelState;
pub use life::{
    Answer, Fault, LevelSignal, LifeEvent, Lives, NodeSignal, SMALL_SCENE_NODES, TreeCommand, Work,
    handle, is_of_ended_round, must_await_update, poll,
};
pub use node_map::{IdHasher, NodeMap};
pub use pool_name::{is_earlier_name, respawned_name};
pub use property_key::PropertyKey;
pub use proposals::{OptimisticChange, Pending, PendingProposals, Proposal};
pub use queries::SessionQueries;
pub use references::NodeReferences;
pub use reparent_limit::ReparentLimit;
pub use replicated::{ConfirmedValue, ReplicatedNode, ReplicatedNodes};
pub use roster::{KickTarget, SessionRoster};
pub use tick_stamp::{FrameTime, TickStamp};
pub use turns::Turns;
pub use write_order::WriteOrder;
