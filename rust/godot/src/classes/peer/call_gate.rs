//! Applies a synced node's *Call Access* to the RPCs of Godot's own multiplayer.
//!
//! Godot has no hook between a packet and its call, so the gate reads the target from the packet.
//! The layouts are those of `SceneMultiplayer`.

use std::collections::BTreeMap;

use godot::{classes::Node, prelude::*};
use synced_scene::SessionQueries;

use crate::{engine::hierarchy, scene::report, state::SessionHandle};

const COMMAND_MASK: u8 = 7;
const CALL: u8 = 0;
const NAME_PATH: u8 = 1;
const SYSTEM: u8 = 7;
const RELAY: u8 = 3;
/// The command and the checksum of the node's methods precede the number of a path.
const PATH_NUMBER_AT: usize = 34;
/// Marks a target that is the offset of a path in the packet.
const HAS_PATH: u32 = 1 << 31;

#[derive(Debug, PartialEq, Eq)]
enum Packet<'a> {
    /// Gives a path a number for the sender's later calls.
    Names(u32, &'a [u8]),
    CallsNumber(u32),
    CallsPath(&'a [u8]),
}

/// Returns the origin and the meaning of a packet that concerns an RPC in this game.
fn read(mut from: i32, mut bytes: &[u8], is_server: bool) -> Option<(i32, Packet<'_>)> {
    if let [command, RELAY, rest @ ..] = bytes
        && command & COMMAND_MASK == SYSTEM
    {
        let (peer, relayed) = rest.split_first_chunk()?;
        // Peer 1 reads the receivers here, and a guest the origin.
        match i32::from_le_bytes(*peer) {
            origin if !is_server => from = origin,
            -1 | 1.. => return None,
            _ => {}
        }
        bytes = relayed;
    }
    let number = |at: usize, size: usize| {
        let digits = bytes.get(at..at + size)?.iter().rev();
        Some(digits.fold(0, |number, byte| number << 8 | u32::from(*byte)))
    };
    let head = *bytes.first()?;
    let packet = match head & COMMAND_MASK {
        NAME_PATH => Packet::Names(number(PATH_NUMBER_AT, 4)?, &bytes[PATH_NUMBER_AT + 4..]),
        CALL => match number(1, 1 << (head >> 4 & 3))? {
            target @ ..HAS_PATH => Packet::CallsNumber(target),
            target => Packet::CallsPath(bytes.get((target - HAS_PATH) as usize..)?),
        },
        _ => return None,
    };
    Some((from, packet))
}

/// Mirrors Godot's cache of the paths that each peer has numbered.
#[derive(Debug, Default)]
pub(super) struct CallGate {
    paths: BTreeMap<i32, BTreeMap<u32, (InstanceId, Vec<u8>)>>,
}

impl CallGate {
    /// Drops the next packets of the open `peer` for as long as they are calls without access.
    pub(super) fn screen(&mut self, session: &SessionHandle, peer: InstanceId) {
        let next = || session.with(|state| state.peer().peek_packet());
        while let Some((from, bytes, is_server)) = next() {
            let packet = read(from, &bytes, is_server);
            if packet.is_none_or(|(from, packet)| self.admits(session, peer, from, &packet)) {
                return;
            }
            session.with(|state| state.peer().take_packet(|_| ()));
        }
    }

    fn admits(
        &mut self,
        session: &SessionHandle,
        peer: InstanceId,
        from: i32,
        packet: &Packet<'_>,
    ) -> bool {
        let player_of = |peer| session.with(|state| state.peer().player_id(peer));
        if !self.paths.contains_key(&from) {
            self.paths.retain(|peer, _| player_of(*peer).is_some());
        }
        let paths = self.paths.entry(from).or_default();
        let target = match *packet {
            Packet::Names(number, path) => {
                // With a second path, this gate and Godot could take a number for different nodes.
                return find(peer, path).is_none_or(|node| {
                    paths.entry(number).or_insert_with(|| (node, path.into())).1 == path
                });
            }
            Packet::CallsNumber(number) => paths.get_mut(&number).and_then(|(node, path)| {
                if !node.lookup_validity() {
                    *node = find(peer, path)?;
                }
                Some(*node)
            }),
            Packet::CallsPath(path) => find(peer, path),
        };
        let refusing = session.with(|state| {
            let (id, caller) = (
                state.directory.id_of(target?)?,
                state.peer().player_id(from),
            );
            (!state.has_call_access(id, caller)).then_some(id)
        });
        if let Some(id) = refusing {
            let message = format!("an rpc() of peer {from} was ignored because of call_access");
            report::remote_error(session, id, &message);
        }
        refusing.is_none()
    }
}

/// Finds a node below the root of the `SceneMultiplayer` that listens to `peer`.
fn find(peer: InstanceId, path: &[u8]) -> Option<InstanceId> {
    let peer = Gd::<Object>::try_from_instance_id(peer).ok()?;
    let listeners = peer.get_signal_connection_list("peer_connected");
    let root_path = listeners.iter_shared().find_map(|connection| {
        let callable: Callable = connection.get("callable")?.try_to().ok()?;
        let api = (callable.object()).filter(|object| object.is_class("SceneMultiplayer"))?;
        api.get("root_path").try_to::<NodePath>().ok()
    })?;
    let root: Gd<Node> = hierarchy::tree_root()?.get_node_or_null(&root_path)?;
    let path = PackedByteArray::from(path).get_string_from_utf8();
    let node = root.get_node_or_null(&NodePath::from(&path))?;
    Some(node.instance_id())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_relayed_call_has_its_origin_and_peer_1_checks_only_what_it_runs() {
        let relayed =
            |peer: i32| [&[SYSTEM, RELAY][..], &peer.to_le_bytes(), &[0x10, 1, 2]].concat();
        let call = Packet::CallsNumber(0x201);
        assert_eq!(read(1, &relayed(9), false), Some((9, call)));
        let origins = [0, -9, -1, 9].map(|to| Some(read(5, &relayed(to), true)?.0));
        assert_eq!(origins, [Some(5), Some(5), None, None]);
    }

    #[test]
    fn a_packet_that_is_cut_short_means_nothing() {
        for packet in [&[0x20, 9, 0, 0, 0x80, 0][..], &[NAME_PATH; 37]] {
            assert!((0..=packet.len()).all(|end| read(5, &packet[..end], true).is_none()));
        }
    }
}
