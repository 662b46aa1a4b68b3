//! Virtual time, random numbers, networks, clocks and disks for tests and the simulator.
//!
//! Everything is derived from one seed, and the same seed replays the same run. Tests run servers
//! and clients in an [`EventLoop`]. The simulator has its own loop, which injects faults and checks
//! invariants. Both loops drive one model of connections, the [`Transport`].

mod bottleneck;
pub mod builders;
mod clock;
mod disk;
mod event_loop;
mod event_queue;
mod host;
mod members;
pub mod motion;
mod path;
mod random;
mod scheduler;
mod transport;
mod updates;

pub use bottleneck::Bottleneck;
pub use clock::VirtualClock;
pub use disk::{GroupImage, SimulatedDisk, WriteError};
pub use event_loop::{EventLoop, Machine, NoClient, PeerLinks, Timeouts};
pub use event_queue::{Due, EventQueue};
pub use host::{HostId, PLAYERS_FROM, Path};
pub use members::{address, initial_group, initial_members, server_at};
pub use path::{NetworkConditions, NetworkPath, Retransmission};
pub use random::{Purpose, Random};
pub use scheduler::Scheduler;
pub use transport::{
    ConnectionLane, Delivery, End, Input, LinkConfig, Network, NetworkEvent, Transport,
    TransportConfig,
};
pub use updates::literal_update;
