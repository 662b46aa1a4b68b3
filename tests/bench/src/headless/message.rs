//! The message that every library carries: an object's pose, stamped with its send time.

use synced_harness::clock::{self, Nanos};

/// A position and a rotation, of three 32-bit floats each. The first eight bytes are replaced with
/// the send time.
pub(super) const POSE_BYTES: usize = 24;
const MESSAGE_BYTES: usize = OBJECT_BYTES + POSE_BYTES;

const OBJECT_BYTES: usize = 4;
const STAMP_BYTES: usize = 8;
/// Incompressible, like a real pose.
const FILLING: [u8; 16] = *b"\x3d\x0a\x97\x3f\x8f\xc2\x35\xbe\x29\x5c\x0f\x3e\xcd\xcc\x4c\xbd";

/// A pose stamped with the current time.
pub(super) fn pose() -> [u8; POSE_BYTES] {
    let mut pose = [0; POSE_BYTES];
    pose[..STAMP_BYTES].copy_from_slice(&clock::now().0.to_le_bytes());
    pose[STAMP_BYTES..].copy_from_slice(&FILLING);
    pose
}

/// A pose's send time, or `None` if the bytes are not a valid pose.
pub(super) fn sent_at(pose: &[u8]) -> Option<Nanos> {
    let (stamp, filling) = pose.split_first_chunk::<STAMP_BYTES>()?;
    (filling == FILLING).then(|| Nanos(u64::from_le_bytes(*stamp)))
}

/// A message for libraries that carry raw bytes: the object's number, then the pose.
pub(super) fn message(object: u32, pose: &[u8; POSE_BYTES]) -> [u8; MESSAGE_BYTES] {
    let mut bytes = [0; MESSAGE_BYTES];
    bytes[..OBJECT_BYTES].copy_from_slice(&object.to_le_bytes());
    bytes[OBJECT_BYTES..].copy_from_slice(pose);
    bytes
}

/// A message's object and send time, or `None` if the bytes are not a valid message.
pub(super) fn read(message: &[u8]) -> Option<(u32, Nanos)> {
    let (object, pose) = message.split_first_chunk::<OBJECT_BYTES>()?;
    Some((u32::from_le_bytes(*object), sent_at(pose)?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_carries_its_object_and_send_time() {
        let before = clock::now();
        let (object, sent) = read(&message(7, &pose())).unwrap();
        assert_eq!(object, 7);
        assert!((before..=clock::now()).contains(&sent));
        assert_eq!(read(b"short"), None);
        assert_eq!(read(&[0; MESSAGE_BYTES]), None);
    }
}
