//! The JSON bodies of requests.

use axum::extract::{FromRequest, Request};
use http::StatusCode;
use http_body_util::{BodyExt as _, LengthLimitError, Limited};
use serde::de::DeserializeOwned;
use tokio::time;

use crate::{audit::BodyArguments, error::ApiError, limits};

/// A request's body, of at most `BYTES_MAX` bytes. An empty body stands for `{}`. The content type
/// is ignored, so that `curl -d` is enough: no browser adds the token to a forged request.
#[derive(Debug)]
pub(crate) struct JsonBody<T, const BYTES_MAX: usize = { limits::BODY_BYTES_MAX }>(pub(crate) T);

impl<S: Sync, T: DeserializeOwned, const BYTES_MAX: usize> FromRequest<S>
    for JsonBody<T, BYTES_MAX>
{
    type Rejection = ApiError;

    async fn from_request(request: Request, _: &S) -> Result<Self, ApiError> {
        let timeout = if BYTES_MAX > limits::BODY_BYTES_MAX {
            limits::BACKUP_TIMEOUT
        } else {
            limits::RECEIVE_TIMEOUT
        };
        let audited = request.extensions().get::<BodyArguments>().cloned();
        let body = Limited::new(request.into_body(), BYTES_MAX).collect();
        let bytes = match time::timeout(timeout, body).await {
            Ok(Ok(body)) => body.to_bytes(),
            Ok(Err(error)) if error.is::<LengthLimitError>() => {
                let message = format!("the request is too long: the limit is {BYTES_MAX} bytes");
                return Err(ApiError::new(StatusCode::PAYLOAD_TOO_LARGE, message));
            }
            Ok(Err(error)) => return Err(ApiError::bad_request(error)),
            Err(_) => {
                let message = format!("the body did not arrive within {timeout:?}");
                return Err(ApiError::new(StatusCode::REQUEST_TIMEOUT, message));
            }
        };
        let json: &[u8] = if bytes.is_empty() { b"{}" } else { &bytes };
        if let Some(arguments) = audited {
            arguments.record(json);
        }
        let invalid = |error| ApiError::bad_request(format_args!("invalid request: {error}"));
        let mut parser = serde_json::Deserializer::from_slice(json);
        let value = serde_path_to_error::deserialize(&mut parser);
        let value = value.map_err(|error| invalid(error.to_string()))?;
        parser.end().map_err(|error| invalid(error.to_string()))?;
        Ok(Self(value))
    }
}
