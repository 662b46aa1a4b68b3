//! Attacks that answer a request for a sketch with false cells.

use synced_protocol::{
    control,
    id::{NodeId, PropertyId, mix},
    message::{ClientMessage, Hello, ServerMessage},
    mutation::{Lane, Mutation},
    room::RoomCode,
    sketch::{Item, Sketch, SketchCells, SketchRequest, Slot},
    value::Value,
    view::Visibility,
};
use synced_testbed::builders::{property, scene_instance};
use tokio::sync::mpsc::unbounded_channel;

use super::{
    attacker::Attacker,
    ending::Ending,
    intruder::Intruder,
    rooms::{by_code, create, enter, hello},
};
use crate::{Failure, Outcome};

const SECRET: &str = "SECRET";
/// A server asks for no sketch of a small world.
const BALLAST_NODES: usize = 20;
const BALLAST_BYTES: usize = 16_000;

/// Claims to hold a private node, an owner-only value and impossible items, and then sends noise.
/// Fails if either earns a hidden value.
pub(super) async fn forge(attacker: &Attacker) -> Outcome<Ending> {
    let (mut owner, code) = enter(attacker, "cell", create()).await?;
    for _ in 0..BALLAST_NODES {
        spawn(&mut owner, Visibility::OPEN, &"b".repeat(BALLAST_BYTES)).await?;
    }
    let private = Visibility {
        is_public: false,
        ..Visibility::OPEN
    };
    let partial = Visibility {
        owner_only: 1,
        ..Visibility::OPEN
    };
    let ids = [
        spawn(&mut owner, private, SECRET).await?.0,
        spawn(&mut owner, partial, SECRET).await?.0,
        0,
        u64::MAX,
    ];
    let [first, missing] = [0, 199].map(|index| Slot::of(PropertyId(index)));
    let forgery = |request: SketchRequest| {
        let mut sketch = Sketch::new(request.key, request.capacity as usize);
        for slot in [Slot::HEADER, first, missing, Slot::TOMBSTONE, Slot::PLAYER] {
            ids.into_iter()
                .for_each(|id| sketch.insert(Item { id, slot }, [1, 1]));
        }
        Vec::from_iter(sketch.answer(request))
    };
    if !reconcile(attacker, code, forgery).await? {
        return Err(Failure::new("the forgery was not decoded"));
    }
    let noise = |request| {
        let mut parts = forgery(request);
        for (index, byte) in (0..).zip(parts.iter_mut().flat_map(|part| &mut part.cells)) {
            *byte = mix(index) as u8;
        }
        parts
    };
    for _ in attacker.rounds(3) {
        if reconcile(attacker, code, noise).await? {
            return Err(Failure::new("noise was decoded"));
        }
    }
    Ok(Ending::Completed)
}

async fn spawn(owner: &mut Intruder, visibility: Visibility, text: &str) -> Outcome<NodeId> {
    let node = owner.new_node();
    let mut spawn = scene_instance(node, owner.player());
    spawn.policy.visibility = visibility;
    spawn.properties = vec![property(
        "text",
        Lane::Confirmed,
        Value::String(text.to_owned()),
    )];
    owner
        .request(Mutation::Spawn(spawn))
        .await?
        .require(&Ending::Confirmed)?;
    Ok(node)
}

/// Joins with these cells, and leaves. Returns whether the server has sent a patch.
async fn reconcile(
    attacker: &Attacker,
    code: RoomCode,
    cells: impl Fn(SketchRequest) -> Vec<SketchCells>,
) -> Outcome<bool> {
    let hello = Hello {
        has_world: true,
        ..hello(attacker, "cell", by_code(code))
    };
    let (mut raw, welcome) = attacker.ask(hello).await?.map_err(Failure::new)?;
    let ((sender, mut frames), mut is_patched) = (unbounded_channel(), false);
    raw.listen(move |frame| _ = sender.send(frame));
    while let Some(frame) = frames.recv().await {
        if String::from_utf8_lossy(&frame).contains(SECRET) {
            return Err(Failure::new("the server has sent a hidden value"));
        }
        match control::decode(&frame).map_err(Failure::new)? {
            ServerMessage::SketchRequest(request) => {
                for part in cells(request) {
                    raw.send(&ClientMessage::Sketch(part)).await?;
                }
            }
            ServerMessage::Patch(_) => is_patched = true,
            ServerMessage::Snapshot(part) if part.last => {
                Intruder::new(raw, welcome).leave().await;
                return Ok(is_patched);
            }
            _ => {}
        }
    }
    Err(Failure::new(
        "the connection ended before the world was complete",
    ))
}
