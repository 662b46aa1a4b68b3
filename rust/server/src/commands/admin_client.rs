//! Sends admin requests to a standalone server or to the servers of a cluster, over QUIC.

use std::{
    thread,
    time::{Duration, Instant},
};

use serde_json::{Value, json};
use synced_protocol::{id::ServerId, peer::PeerAddress, room::RoomCode};
use synced_transport::{cluster::Credentials, limits::OPERATOR_REQUEST_BYTES_MAX, operator};
use tokio::{runtime, runtime::Runtime};

use super::server_status::ServerStatus;
use crate::{
    exit::{Exit, Failure},
    runtime::admin_file,
};

/// The timeout for one server's response.
const ANSWER_TIME_MAX: Duration = Duration::from_secs(3);
/// The timeout for finding a leader.
const LEADER_TIME_MAX: Duration = Duration::from_secs(10);
/// The delay before a request is repeated starts at the minimum and doubles. Redirects and pending
/// requests are common, and resolve within milliseconds.
const RETRY_INTERVAL_MIN: Duration = Duration::from_millis(5);
const RETRY_INTERVAL_MAX: Duration = Duration::from_millis(200);

/// A client that authenticates with the operator's certificate.
pub(crate) struct AdminClient {
    credentials: Credentials,
    servers: Vec<PeerAddress>,
    runtime: Runtime,
    is_standalone: bool,
}

impl AdminClient {
    pub(crate) fn new(
        credentials: Credentials,
        servers: Vec<PeerAddress>,
    ) -> Result<Self, Failure> {
        let runtime = runtime::Builder::new_current_thread().enable_all().build();
        Ok(Self {
            credentials,
            servers,
            runtime: runtime.map_err(Failure::internal)?,
            is_standalone: false,
        })
    }

    /// Creates a client for a standalone server. It never repeats an unanswered request, because
    /// the server may have executed it.
    pub(crate) fn standalone(
        credentials: Credentials,
        server: PeerAddress,
    ) -> Result<Self, Failure> {
        Ok(Self {
            is_standalone: true,
            ..Self::new(credentials, vec![server])?
        })
    }

    /// Sends a request to one server.
    ///
    /// # Errors
    /// Returns the connection error, or the server's error message.
    pub(crate) fn ask(&self, address: &str, request: &Value) -> Result<Value, String> {
        let mut answers = self.ask_all(&[address.to_owned()], request);
        answers
            .pop()
            .unwrap_or_else(|| Err("no server is known".to_owned()))
    }

    /// Sends a request to several servers concurrently. The responses are in the order of
    /// `addresses`.
    pub(crate) fn ask_all(
        &self,
        addresses: &[String],
        request: &Value,
    ) -> Vec<Result<Value, String>> {
        self.raw_all(addresses, request)
            .into_iter()
            .map(|answer| answer.and_then(ok))
            .collect()
    }

    /// Sends a request to the leader, following redirects.
    ///
    /// # Errors
    /// Fails if no leader responds in time, or if the leader rejects the request.
    pub(crate) fn ask_leader(&self, request: &Value) -> Result<Value, Failure> {
        self.ask_leader_within(request, LEADER_TIME_MAX)
    }

    /// Like [`ask_leader`](Self::ask_leader), for a request that may be pending for `time_max`.
    pub(crate) fn ask_leader_within(
        &self,
        request: &Value,
        time_max: Duration,
    ) -> Result<Value, Failure> {
        if request.to_string().len() > OPERATOR_REQUEST_BYTES_MAX {
            return Err(Failure::configuration(format_args!(
                "the request is too long: the limit is {OPERATOR_REQUEST_BYTES_MAX} bytes"
            )));
        }
        let deadline = Instant::now() + time_max;
        let mut interval = RETRY_INTERVAL_MIN;
        let mut addresses = self.addresses().into_iter().cycle();
        // Prefer to report the error of the server that the others name as their leader.
        let (mut redirect, mut problem) = (None, None);
        loop {
            let is_redirected = redirect.is_some();
            let address = redirect.take().or_else(|| addresses.next());
            let answer = self.raw_all(address.as_slice(), request).pop();
            if self.is_standalone
                && let Some(Err(error)) = answer
            {
                return Err(Failure::new(Exit::Unanswered, error));
            }
            match CommandReply::of(answer) {
                CommandReply::Done(answer) => return Ok(answer),
                CommandReply::Declined(why) => return Err(Failure::new(Exit::Declined, why)),
                CommandReply::Redirect(leader, why) => {
                    redirect = Some(leader);
                    problem.get_or_insert(why);
                }
                CommandReply::Unavailable(why) if is_redirected || problem.is_none() => {
                    problem = Some(why)
                }
                CommandReply::Unavailable(_) => {}
            }
            if Instant::now() > deadline {
                return Err(Failure::new(
                    Exit::Unanswered,
                    format_args!(
                        "no leader accepted the request: {}",
                        problem.unwrap_or_default()
                    ),
                ));
            }
            thread::sleep(interval);
            interval = RETRY_INTERVAL_MAX.min(2 * interval);
        }
    }

    /// Returns the status of each server that responds.
    pub(crate) fn statuses(&self) -> Vec<(ServerId, ServerStatus)> {
        let answers = self.ask_all(&self.addresses(), &json!({"do": "status"}));
        let servers = self.servers.iter().map(|peer| peer.server);
        let parsed = servers.zip(answers).filter_map(|(server, answer)| {
            Some((server, serde_json::from_value(answer.ok()?).ok()?))
        });
        parsed.collect()
    }

    /// Returns the leader of the default room.
    pub(crate) fn leader(&self) -> Option<ServerId> {
        let leaders = self
            .statuses()
            .into_iter()
            .filter(|(_, answer)| answer.leads());
        leaders
            .max_by_key(|(_, answer)| answer.term())
            .map(|(server, _)| server)
    }

    /// Returns the addresses of the known servers.
    pub(crate) fn addresses(&self) -> Vec<String> {
        self.servers.iter().map(|it| it.address.clone()).collect()
    }

    fn raw_all(&self, addresses: &[String], request: &Value) -> Vec<Result<Value, String>> {
        let (request, is_standalone) = (request.to_string(), self.is_standalone);
        self.runtime.block_on(async {
            let asked: Vec<_> = addresses
                .iter()
                .map(|address| {
                    let (credentials, address, request) =
                        (self.credentials.clone(), address.clone(), request.clone());
                    tokio::spawn(async move {
                        send(&credentials, &address, request, is_standalone).await
                    })
                })
                .collect();
            let mut answers = Vec::new();
            for answer in asked {
                answers.push(answer.await.unwrap_or_else(|error| Err(error.to_string())));
            }
            answers
        })
    }
}

/// The response to a request for the leader.
#[derive(Debug, PartialEq)]
enum CommandReply {
    Done(Value),
    /// The request was rejected for this reason.
    Declined(String),
    /// The leader's address, and the error message.
    Redirect(String, String),
    /// The server is unreachable or knows no leader.
    Unavailable(String),
}

impl CommandReply {
    fn of(answer: Option<Result<Value, String>>) -> Self {
        let mut answer = match answer {
            Some(Ok(answer)) => answer,
            Some(Err(error)) => return Self::Unavailable(error),
            None => return Self::Unavailable("no server is known".to_owned()),
        };
        if let Some(ok) = answer.get_mut("ok") {
            return Self::Done(ok.take());
        }
        let why = text_of(&answer);
        match (answer.get("leader"), answer["leader_address"].as_str()) {
            (_, Some(address)) => Self::Redirect(address.to_owned(), why),
            (Some(_), None) => Self::Unavailable(why),
            (None, None) => Self::Declined(why),
        }
    }
}

async fn send(
    credentials: &Credentials,
    address: &str,
    request: String,
    is_standalone: bool,
) -> Result<Value, String> {
    // In a cluster, a silent server is skipped quickly, because another one may answer.
    let answer = if is_standalone {
        let timeout = admin_file::TIMEOUT;
        operator::ask_with_idle_timeout(address, credentials, request.as_bytes(), timeout, timeout)
            .await
    } else {
        operator::ask(address, credentials, request.as_bytes(), ANSWER_TIME_MAX).await
    };
    let bytes = answer.map_err(|error| error.to_string())?;
    serde_json::from_slice(&bytes).map_err(|error| {
        format!(
            "the response is not valid JSON: \
        {error}"
        )
    })
}

fn ok(mut answer: Value) -> Result<Value, String> {
    match answer.get_mut("ok") {
        Some(ok) => Ok(ok.take()),
        None => Err(text_of(&answer)),
    }
}

fn text_of(answer: &Value) -> String {
    answer["error"]
        .as_str()
        .map_or_else(|| answer.to_string(), str::to_owned)
}

/// Makes a request apply to a room, or to the default room if `room` is `None`.
pub(crate) fn in_room(mut request: Value, room: Option<RoomCode>) -> Value {
    if let Some(room) = room {
        request["room"] = room.to_string().into();
    }
    request
}
#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replies_are_classified_as_done_declined_redirect_or_unavailable() {
        let reply = |answer: Value| CommandReply::of(Some(Ok(answer)));
        assert_eq!(reply(json!({"ok": 7})), CommandReply::Done(json!(7)));
        assert_eq!(
            reply(json!({"error": "no"})),
            CommandReply::Declined("no".to_owned())
        );
        let elsewhere = json!({"error": "ask there", "leader": 3, "leader_address": "c:1"});
        assert_eq!(
            reply(elsewhere),
            CommandReply::Redirect("c:1".to_owned(), "ask there".to_owned())
        );
        let nobody = json!({"error": "nobody leads", "leader": null});
        assert_eq!(
            reply(nobody),
            CommandReply::Unavailable("nobody leads".to_owned())
        );
        assert_eq!(
            CommandReply::of(Some(Err("gone".to_owned()))),
            CommandReply::Unavailable("gone".to_owned())
        );
    }
}
