//! A participant's connection to the coordinator, and the UDP sockets that lead through it.

use std::{
    collections::{BTreeMap, VecDeque},
    io, mem,
    net::SocketAddr,
    process,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

use serde::de::DeserializeOwned;
use synced_protocol::{id::mix, time::Micros};

use super::wire::{Action, Need, Packet, Report, Turn, Wire};
use crate::{
    clock,
    socket::simulated::{PacketNetwork, PacketSocket},
};

/// Clones share one connection.
#[derive(Debug, Clone)]
pub(super) struct Uplink(Arc<Mutex<State>>);

#[derive(Debug)]
struct State {
    wire: Wire,
    random_state: u64,
    inboxes: BTreeMap<u16, Inbox>,
    /// What the coordinator has yet to be told.
    actions: Vec<Action>,
    mail: VecDeque<String>,
    frames: u64,
}

#[derive(Debug, Default)]
struct Inbox {
    packets: VecDeque<Packet>,
    reader: Option<Waker>,
}

impl Uplink {
    pub(super) fn new(wire: Wire, seed: u64) -> Self {
        Self(Arc::new(Mutex::new(State {
            wire,
            random_state: seed,
            inboxes: BTreeMap::new(),
            actions: Vec::new(),
            mail: VecDeque::new(),
            frames: 0,
        })))
    }

    pub(super) fn count_frame(&self) {
        self.state().frames += 1;
    }

    pub(super) fn has_mail(&self) -> bool {
        !self.state().mail.is_empty()
    }

    pub(super) fn take_mail(&self) -> Option<String> {
        self.state().mail.pop_front()
    }

    pub(super) fn send_mail(&self, text: String) {
        self.state().actions.push(Action::Mail(text));
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Ends this turn and waits for the next one. Returns its time.
    pub(super) fn next_turn(&self, until: Micros, is_asleep: bool) -> Micros {
        let mut state = self.state();
        let turn: Turn = state.ask(Need::Turn { until, is_asleep });
        state.mail.extend(turn.mail);
        let mut readers = Vec::new();
        for packet in turn.packets {
            if let Some(inbox) = state.inboxes.get_mut(&packet.to) {
                inbox.packets.push_back(packet);
                readers.extend(inbox.reader.take());
            }
        }
        drop(state);
        readers.into_iter().for_each(Waker::wake);
        turn.now
    }

    pub(super) fn fill_random(&self, bytes: &mut [u8]) {
        let mut state = self.state();
        for chunk in bytes.chunks_mut(8) {
            state.random_state = mix(state.random_state.wrapping_add(1));
            chunk.copy_from_slice(&state.random_state.to_le_bytes()[..chunk.len()]);
        }
    }
}

impl State {
    /// Without its coordinator, the clock of this process would stand still forever.
    fn ask<T: DeserializeOwned>(&mut self, need: Need) -> T {
        let report = Report {
            actions: mem::take(&mut self.actions),
            need,
            frames: self.frames,
        };
        let answer = self.wire.send(&report).and_then(|()| self.wire.receive());
        // An exit in the middle of a frame would hang in the engine's destructors.
        answer.unwrap_or_else(|_| process::abort())
    }
}

impl PacketNetwork for Uplink {
    fn bind(&self, mut address: SocketAddr) -> io::Result<Arc<dyn PacketSocket>> {
        let mut state = self.state();
        let port: Option<u16> = state.ask(Need::Port(address.port()));
        address.set_port(port.ok_or(io::ErrorKind::AddrInUse)?);
        state.inboxes.insert(address.port(), Inbox::default());
        let uplink = self.clone();
        Ok(Arc::new(Socket { uplink, address }))
    }

    fn seed(&self) -> [u8; 32] {
        let mut seed = [0; 32];
        self.fill_random(&mut seed);
        seed
    }
}

#[derive(Debug)]
struct Socket {
    uplink: Uplink,
    address: SocketAddr,
}

impl PacketSocket for Socket {
    fn local_addr(&self) -> SocketAddr {
        self.address
    }

    fn send(&self, to: SocketAddr, bytes: &[u8]) {
        let packet = Packet {
            ip: to.ip(),
            from: self.address.port(),
            to: to.port(),
            bytes: bytes.to_vec(),
        };
        let action = Action::Send(clock::now(), packet);
        self.uplink.state().actions.push(action);
    }

    fn poll_receive(&self, cx: &mut Context<'_>) -> Poll<(SocketAddr, Vec<u8>)> {
        let mut state = self.uplink.state();
        let inbox = state.inboxes.entry(self.address.port()).or_default();
        let Some(packet) = inbox.packets.pop_front() else {
            inbox.reader = Some(cx.waker().clone());
            return Poll::Pending;
        };
        Poll::Ready(((packet.ip, packet.from).into(), packet.bytes))
    }
}

impl Drop for Socket {
    fn drop(&mut self) {
        let mut state = self.uplink.state();
        state.actions.push(Action::Close(self.address.port()));
        let inbox = state.inboxes.remove(&self.address.port());
        // The reader's waker may be the last reference to a task with further sockets.
        drop((state, inbox));
    }
}
