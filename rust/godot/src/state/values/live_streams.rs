//! Buffers the live values that other players stream.

use std::collections::HashMap;

use godot::obj::InstanceId;
use synced_client::playout::{StreamBudget, ValueStream};
use synced_protocol::{
    id::{NodeId, PlayerId},
    time::Micros,
    value::Value,
};
use synced_scene::{IdHasher, PropertyKey};

use crate::engine::property::PropertyTarget;

/// One stream for each property that another player has changed since it was last confirmed.
///
/// The streams are stored contiguously, apart from the nodes. A game may receive and apply a
/// thousand of them per frame, and that time is dominated by memory access.
#[derive(Debug, Default)]
pub(crate) struct LiveStreams {
    streams: Vec<LiveStream>,
    indices: HashMap<PropertyKey, usize, IdHasher>,
    /// The number of streams that move a platform. Most games have none.
    platforms: usize,
    budget: StreamBudget,
}

#[derive(Debug)]
pub(crate) struct LiveStream {
    at: PropertyKey,
    sender: PlayerId,
    target: PropertyTarget,
    /// A copy of the target's `spatial`, to avoid a cache miss.
    spatial: Option<InstanceId>,
    /// Whether the property is the transform of a physics body.
    is_body: bool,
    /// Whether the stream moves a platform, and is therefore played in physics ticks.
    moves_platform: bool,
    values: ValueStream,
}

impl LiveStreams {
    /// Buffers the next value of a stream. Returns the value to the caller if the stream does not
    /// exist yet, or if it belongs to a body, which needs the value too.
    pub(crate) fn push(&mut self, at: PropertyKey, stamp: Micros, value: Value) -> Option<Value> {
        self.budget
            .charge(&value, &mut self.streams, |stream| &mut stream.values);
        let known = self.indices.get(&at);
        let known = known.and_then(|index| self.streams.get_mut(*index));
        match known.filter(|stream| !stream.is_body) {
            Some(stream) => {
                stream.values.push(stamp, value);
                None
            }
            None => Some(value),
        }
    }

    /// Buffers a value, creating the stream if necessary.
    pub(crate) fn begin(
        &mut self,
        at: PropertyKey,
        target: &PropertyTarget,
        is_body: bool,
        sender: PlayerId,
        stamp: Micros,
        value: Value,
    ) {
        let index = *self.indices.entry(at).or_insert_with(|| {
            self.platforms += usize::from(target.moves_platform());
            self.streams.push(LiveStream {
                at,
                sender,
                target: target.clone(),
                spatial: target.spatial(),
                is_body,
                moves_platform: target.moves_platform(),
                values: ValueStream::new(target.meaning()),
            });
            self.streams.len() - 1
        });
        let stream = &mut self.streams[index];
        stream.sender = sender;
        stream.values.push(stamp, value);
    }

    /// The property of each stream in turn.
    pub(crate) fn in_turn(&self, turn: usize) -> Option<PropertyKey> {
        Some(self.streams[turn.checked_rem(self.streams.len())?].at)
    }

    /// Iterates over all streams.
    pub(crate) fn iter_mut(&mut self) -> impl Iterator<Item = &mut LiveStream> {
        self.streams.iter_mut()
    }

    /// The streams that move a platform.
    pub(crate) fn platforms_mut(&mut self) -> impl Iterator<Item = &mut LiveStream> {
        let streams = self.streams.iter_mut();
        let platforms = streams.filter(|stream| stream.moves_platform);
        platforms.take(self.platforms)
    }

    /// Removes a stream. Returns its newest value, unless that has already been played.
    pub(crate) fn end(&mut self, at: PropertyKey) -> Option<Value> {
        let index = self.indices.remove(&at)?;
        let mut ended = self.streams.swap_remove(index);
        self.platforms -= usize::from(ended.moves_platform);
        if let Some(moved) = self.streams.get(index) {
            self.indices.insert(moved.at, index);
        }
        ended.values.end()
    }

    /// Removes the streams of a node with `properties` properties.
    pub(crate) fn end_node(&mut self, node: NodeId, properties: usize) {
        for at in PropertyKey::all_of(node).take(properties) {
            self.end(at);
        }
    }

    pub(crate) fn clear(&mut self) {
        self.streams.clear();
        self.indices.clear();
        self.platforms = 0;
    }
}

impl LiveStream {
    /// The value at a playout time, which must not decrease. `None` once all values have been
    /// played.
    pub(crate) fn play(&mut self, shown_at: Micros) -> Option<Value> {
        self.values.play(shown_at)
    }

    /// Discards the buffered values, because the scene now sets the property identically for every
    /// player.
    pub(crate) fn left_to_scene(&mut self) {
        self.values.end();
    }

    pub(crate) const fn node(&self) -> NodeId {
        self.at.node
    }

    pub(crate) const fn sender(&self) -> PlayerId {
        self.sender
    }

    pub(crate) const fn target(&self) -> &PropertyTarget {
        &self.target
    }

    pub(crate) const fn spatial(&self) -> Option<InstanceId> {
        self.spatial
    }

    pub(crate) const fn is_body(&self) -> bool {
        self.is_body
    }

    pub(crate) const fn moves_platform(&self) -> bool {
        self.moves_platform
    }
}
