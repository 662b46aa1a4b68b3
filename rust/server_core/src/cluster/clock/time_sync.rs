//! Clock synchronization messages: `[0][requested at u64]`, or
//! `[1][requested at u64][session time u64][wall clock u64][synced u8]`.

use synced_protocol::{error::DecodeError, time::Micros};

/// A request for another server's time, or the response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum TimeSync {
    Request { requested_at: Micros },
    Response(TimeResponse),
}

/// The responder's clocks at the arrival of a request.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct TimeResponse {
    /// The requester's local time, copied from the request.
    pub(super) requested_at: Micros,
    pub(super) session_time: Micros,
    pub(super) wall: Micros,
    pub(super) is_synced: bool,
}

impl TimeSync {
    pub(crate) fn encode(self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(26);
        match self {
            Self::Request { requested_at } => {
                bytes.push(0);
                bytes.extend(requested_at.0.to_le_bytes());
            }
            Self::Response(TimeResponse {
                requested_at,
                session_time,
                wall,
                is_synced,
            }) => {
                bytes.push(1);
                for time in [requested_at, session_time, wall] {
                    bytes.extend(time.0.to_le_bytes());
                }
                bytes.push(is_synced.into());
            }
        }
        bytes
    }

    pub(crate) fn decode(bytes: &[u8]) -> Result<Self, DecodeError> {
        let (&tag, rest) = bytes.split_first().ok_or(DecodeError::Truncated)?;
        let (requested_at, rest) = split_time(rest)?;
        match tag {
            0 if rest.is_empty() => Ok(Self::Request { requested_at }),
            0 => Err(DecodeError::Trailing),
            1 => {
                let (session_time, rest) = split_time(rest)?;
                let (wall, rest) = split_time(rest)?;
                let is_synced = match rest {
                    [] => return Err(DecodeError::Truncated),
                    [is_synced @ 0..=1] => *is_synced == 1,
                    [tag] => {
                        return Err(DecodeError::BadTag {
                            what: "flag",
                            tag: *tag,
                        });
                    }
                    _ => return Err(DecodeError::Trailing),
                };
                Ok(Self::Response(TimeResponse {
                    requested_at,
                    session_time,
                    wall,
                    is_synced,
                }))
            }
            tag => Err(DecodeError::BadTag {
                what: "time sync message",
                tag,
            }),
        }
    }
}

fn split_time(bytes: &[u8]) -> Result<(Micros, &[u8]), DecodeError> {
    let (time, rest) = bytes.split_first_chunk().ok_or(DecodeError::Truncated)?;
    Ok((Micros(u64::from_le_bytes(*time)), rest))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;

    #[test]
    fn messages_match_golden_bytes() {
        let requested_at = Micros(0x0807_0605_0403_0201);
        let request = TimeSync::Request { requested_at };
        assert_eq!(request.encode(), [0, 1, 2, 3, 4, 5, 6, 7, 8]);
        let response = TimeSync::Response(TimeResponse {
            requested_at,
            session_time: Micros(9),
            wall: Micros(10),
            is_synced: true,
        });
        let zeros = [0; 7].as_slice();
        let head = [1, 1, 2, 3, 4, 5, 6, 7, 8].as_slice();
        let bytes = [head, &[9], zeros, &[10], zeros, &[1]].concat();
        assert_eq!(response.encode(), bytes);
        for message in [request, response] {
            let bytes = message.encode();
            assert_eq!(TimeSync::decode(&bytes), Ok(message));
            for cut in 0..bytes.len() {
                assert_eq!(TimeSync::decode(&bytes[..cut]), Err(DecodeError::Truncated));
            }
            let longer = [bytes.as_slice(), &[0]].concat();
            assert_eq!(TimeSync::decode(&longer), Err(DecodeError::Trailing));
        }
    }

    proptest! {
        #[test]
        fn decoding_is_canonical_or_fails(bytes in prop::collection::vec(any::<u8>(), 0..32)) {
            if let Ok(message) = TimeSync::decode(&bytes) {
                prop_assert_eq!(message.encode(), bytes);
            }
        }
    }
}
