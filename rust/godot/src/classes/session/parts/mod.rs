//! The objects that group the less common members of `SyncedSession`. They hold no state.

mod debug;
mod invitations;
mod lan;
mod moderation;
mod replay;
mod voice;

pub(super) use self::{
    debug::SyncedSessionDebug, invitations::SyncedSessionInvitations, lan::SyncedSessionLan,
    moderation::SyncedSessionModeration, replay::SyncedSessionReplay, voice::SyncedSessionVoice,
};
