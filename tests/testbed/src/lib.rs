//! Virtual time, random numbers, networks, clocks and disks for tests and the simulator.
//!
//! Everything is derived from one seed, and the same seed replays the same run. Tests run servers
//! and clients in an [`EventLoop`]. The simulator models connections and disks in more detail, and
//! builds directly on [`EventQueue`], [`NetworkPath`] and [`SimulatedDisk`].

mod bottleneck;
pub mod builders;
mod clock;
mod disk;
mod event_loop;
mod event_queue;
mod link;
mod members;
pub mod motion;
mod path;
mod random;
mod updates;

pub use bottleneck::Bottleneck;
pub use clock::VirtualClock;
pub use disk::{GroupImage, SimulatedDisk, WriteError};
pub use event_loop::{EventLoop, Machine, NoClient, Timeouts};
pub use event_queue::{Due, EventQueue};
pub use link::{ConnectionLane, Links};
pub use members::{address, initial_group, initial_members, server_at};
pub use path::{NetworkConditions, NetworkPath};
pub use random::{Purpose, Random};
pub use updates::literal_update;
