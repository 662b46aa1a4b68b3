//! The response to a request: its answer, or an error.

use bytes::Bytes;
use serde::{Deserialize, Serialize, de::DeserializeOwned};
use serde_json::Value;
use synced_protocol::time::Micros;

use super::field::present;

/// An object without fields.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
#[cfg_attr(feature = "openapi", derive(utoipa::ToSchema))]
pub struct Empty {}

/// A leader without a quorum normally steps down much sooner.
const QUORUM_WAIT_MAX: Micros = Micros::from_secs(2);

/// The response to a request that failed.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct RequestError {
    /// The problem and its remedy.
    pub error: String,
    /// Set for the errors that a program may want to handle.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub kind: Option<ErrorKind>,
    /// Set if the request should be retried: the leader's id, or null while there is no leader.
    #[serde(default, deserialize_with = "present")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader: Option<Option<u16>>,
    /// The address at which the leader accepts other servers and operators.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub leader_address: Option<String>,
}

/// The errors that a program may want to handle.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum ErrorKind {
    /// The room, player or ban does not exist.
    NotFound,
    /// Another room has the code.
    Exists,
    /// The room's other servers have not confirmed its leader yet, which a read needs.
    NoQuorum,
    /// A server of a later version has sent a kind that this version does not know.
    #[serde(other)]
    Unknown,
}

impl RequestError {
    pub(crate) fn of_kind(kind: ErrorKind, error: String) -> Self {
        Self {
            kind: Some(kind),
            ..error.into()
        }
    }

    /// Creates an error that makes the operator's command retry the request.
    #[must_use]
    pub fn temporary(error: &str) -> Self {
        Self {
            leader: Some(None),
            ..error.into()
        }
    }

    /// Whether the server should try the request again by itself, after it has `waited` so long.
    #[must_use]
    pub fn awaits_quorum(&self, waited: Micros) -> bool {
        self.kind == Some(ErrorKind::NoQuorum) && waited < QUORUM_WAIT_MAX
    }

    pub(crate) fn encode(&self) -> Bytes {
        encode(self)
    }
}

impl From<String> for RequestError {
    fn from(error: String) -> Self {
        Self {
            error,
            kind: None,
            leader: None,
            leader_address: None,
        }
    }
}

impl From<&str> for RequestError {
    fn from(error: &str) -> Self {
        error.to_owned().into()
    }
}

/// Returns the answer or the error that a server's response holds.
///
/// # Errors
/// Fails if the response holds neither an answer of the type `T` nor an error.
pub fn decode_response<T: DeserializeOwned>(
    mut response: Value,
) -> serde_json::Result<Result<T, RequestError>> {
    match response.get_mut("ok") {
        Some(answer) => serde_json::from_value(answer.take()).map(Ok),
        None => serde_json::from_value(response).map(Err),
    }
}

pub(crate) fn encode_answer(answer: &impl Serialize) -> Bytes {
    #[derive(Serialize)]
    struct Success<T> {
        ok: T,
    }
    encode(&Success { ok: answer })
}

fn encode(response: &impl Serialize) -> Bytes {
    // Serializing fails only for keys that are not texts, and no response has any.
    serde_json::to_vec(response).unwrap_or_default().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn error_of(json: &[u8]) -> RequestError {
        let response = decode_response::<Empty>(serde_json::from_slice(json).unwrap());
        response.unwrap().unwrap_err()
    }

    #[test]
    fn a_temporary_error_stays_distinct_from_a_final_one() {
        for error in [RequestError::temporary("later"), "never".into()] {
            assert_eq!(error_of(&error.encode()), error);
        }
    }

    #[test]
    fn an_error_of_an_unknown_kind_keeps_its_message() {
        let error = error_of(br#"{"error": "too old", "kind": "expired"}"#);
        assert_eq!(error.error, "too old");
    }
}
