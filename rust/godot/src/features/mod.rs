//! Optional features on top of replication. Each feature owns its state.

pub(crate) mod blocking;
pub(crate) mod carrier;
pub(crate) mod contacts;
pub(crate) mod debugger;
pub(crate) mod holding;
pub(crate) mod hooks;
pub(crate) mod humanoid;
pub(crate) mod inherited;
pub(crate) mod jumps;
pub(crate) mod lan;
pub(crate) mod levels;
pub(crate) mod physics;
pub(crate) mod tracking;
pub(crate) mod view;
pub(crate) mod voice;
pub(crate) mod wifi_lock;
pub(crate) mod xr_tools;
pub(crate) mod xr_trackers;

use self::{
    holding::{grab::Grabs, mechanisms, sockets, travel},
    lan::LanDiscovery,
    xr_tools::XrTools,
};
use crate::{state::Shared, tracker::DeviceEvents};

/// The state of the features that outlasts a frame. Clones share the state.
#[derive(Debug, Default, Clone)]
pub(crate) struct Features {
    pub blocks: Shared<blocking::Blocks>,
    pub grabs: Shared<Grabs>,
    pub carried: Shared<travel::Luggage>,
    pub carriers: carrier::Carriers,
    pub colliders: Shared<crate::features::contacts::Colliders>,
    pub sockets: Shared<sockets::Sockets>,
    pub jumps: Shared<jumps::Jumps>,
    pub lan: Shared<LanDiscovery>,
    pub mechanisms: Shared<mechanisms::Mechanisms>,
    pub xr_tools: Shared<XrTools>,
    /// Only the frame's passes may borrow this.
    pub rig_shift: Shared<xr_tools::RigShift>,
    pub device_events: Shared<DeviceEvents>,
    pub voices: Shared<voice::Voices>,
    pub listening: Shared<voice::Listening>,
}
