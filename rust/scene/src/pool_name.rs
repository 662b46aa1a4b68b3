//! The name that a pooled scene keeps when it is spawned again.

use synced_protocol::id::NodeId;

/// Returns a new name for a scene that is respawned as `id`, if other players would not accept its
/// `former` one.
#[must_use]
pub fn respawned_name(former: &str, id: NodeId) -> Option<String> {
    let base = former.rsplitn(3, '_').last().unwrap_or_default();
    let player = id.spawner().unwrap_or_default().0;
    let usual = format!("{base}_{player}_{}", id.counter());
    (!is_earlier_name(former, &usual)).then_some(usual)
}

/// Whether `name` equals `usual` except for a lower counter. `name` may come from the network, and
/// any other name could collide with another node's.
#[must_use]
pub fn is_earlier_name(name: &str, usual: &str) -> bool {
    fn split(name: &str) -> Option<(&str, u32)> {
        let (prefix, digits) = name.rsplit_once('_')?;
        let counter: u32 = digits.parse().ok()?;
        (counter.to_string() == digits).then_some((prefix, counter))
    }
    let both = split(name).zip(split(usual));
    both.is_some_and(|(name, usual)| name.0 == usual.0 && name.1 < usual.1)
}

#[cfg(test)]
mod tests {
    use super::is_earlier_name;

    #[test]
    fn a_pooled_name_must_have_the_same_scene_and_player_and_a_lower_counter() {
        assert!(is_earlier_name("Box_2_3", "Box_2_7"));
        for name in [
            "Box_2_7", "Box_2_8", "Box_1_3", "Door_2_3", "Box_2_+3", "Main",
        ] {
            assert!(!is_earlier_name(name, "Box_2_7"), "{name}");
        }
    }
}
