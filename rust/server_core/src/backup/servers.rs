//! How the logic of an operator's command reaches the servers.

use serde_json::Value;
use synced_protocol::id::ServerId;

use crate::requests::{Operation, Request, RequestError, decode_response};

/// The servers of a service, over HTTP/3 or in a simulation.
pub trait Servers {
    /// Returns the ids of all servers, including those that are down.
    fn ids(&self) -> Vec<ServerId>;

    /// Returns one server's response, or `None` if the server cannot be reached.
    fn exchange(&mut self, server: ServerId, request: &Request) -> Option<Value>;

    /// Returns one server's answer.
    ///
    /// # Errors
    /// Returns the server's error, or a temporary one if there is no valid response.
    fn ask<R: Operation>(
        &mut self,
        server: ServerId,
        request: R,
    ) -> Result<R::Answer, RequestError> {
        self.exchange(server, &request.into())
            .and_then(|response| decode_response(response).ok())
            .unwrap_or_else(|| {
                Err(RequestError::temporary(&format!(
                    "{server} does not respond"
                )))
            })
    }
}
