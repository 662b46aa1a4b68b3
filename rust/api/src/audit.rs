//! The audit log: one line for each request with a token or a certificate.

use std::{
    collections::BTreeMap,
    net::IpAddr,
    sync::{Arc, Mutex, OnceLock, PoisonError},
};

use axum::{
    Extension,
    extract::{Query, Request, State},
    middleware::Next,
    response::Response,
};
use http::Method;
use serde_json::Value;
use synced_protocol::time::Micros;
use synced_transport::{clock, cluster::Subject};

use crate::{
    caller::{Access, Caller},
    limits,
    proxy::HOPS,
    state::COPIES_PATH,
    token::Tokens,
};

/// The `tracing` target of the audit log.
pub const AUDIT_TARGET: &str = "audit";

/// The lists that monitoring and the dashboard request every second, and the thousands of reads of
/// one backup, whose start has its own line.
const POLLED_PATHS: [&str; 8] = [
    COPIES_PATH,
    "/metrics",
    "/v1/server",
    "/v1/servers",
    "/v1/rooms",
    "/v1/players",
    "/v1/bans",
    "/v1/reports",
];
/// How often a client's polling of one path is logged.
const POLL_INTERVAL: Micros = Micros::from_secs(3_600);
/// The number of polls that are remembered. Every further one is logged each time.
const POLLS_MAX: usize = 1_024;
/// The arguments whose values are logged. Any other one may be a secret.
const SHOWN_ARGUMENTS: [&str; 20] = [
    "ban_s",
    "below",
    "code",
    "do",
    "duration_s",
    "force",
    "from",
    "group",
    "keys",
    "message",
    "name",
    "node",
    "property",
    "reason",
    "room",
    "servers",
    "starts_at_s",
    "to",
    "value",
    "who",
];
/// The length at which the path and each argument are cut, in characters.
const TEXT_CHARS_MAX: usize = 256;

/// The credential, the address and the path of a poll.
type Poll = (String, IpAddr, &'static str);

#[derive(Debug)]
pub(crate) struct AuditLog {
    tokens: Option<Tokens>,
    /// When each poll is logged again.
    polls: Mutex<BTreeMap<Poll, Micros>>,
}

/// The arguments in a request's body. The body's reader finds this among the request's extensions.
#[derive(Debug, Default, Clone)]
pub(crate) struct BodyArguments(Arc<OnceLock<Vec<String>>>);

impl BodyArguments {
    pub(crate) fn record(&self, json: &[u8]) {
        if json.len() <= limits::BODY_BYTES_MAX {
            let _ = self
                .0
                .set(shown(&serde_json::from_slice(json).unwrap_or_default()));
        }
    }
}

/// Is logged when it is dropped, so that a client cannot avoid the line by hanging up.
struct Line {
    by: String,
    address: IpAddr,
    /// The method, the path and the arguments of the query.
    words: Vec<String>,
    body: BodyArguments,
    status: Option<u16>,
}

impl Drop for Line {
    fn drop(&mut self) {
        self.words
            .extend(self.body.0.get().into_iter().flatten().cloned());
        tracing::info!(
            target: AUDIT_TARGET,
            by = %self.by,
            address = %self.address,
            status = self.status,
            "{}",
            self.words.join(" ")
        );
    }
}

impl AuditLog {
    pub(crate) fn new(tokens: Option<Tokens>) -> Arc<Self> {
        Arc::new(Self {
            tokens,
            polls: Mutex::default(),
        })
    }

    /// Returns `None` for a stranger, and for a request that has its line already.
    fn begin(&self, caller: &Caller, access: Access, request: &Request) -> Option<Line> {
        let (method, path, address) = (request.method(), request.uri().path(), caller.address());
        let is_passed_on = path.starts_with("/internal/") || request.headers().contains_key(HOPS);
        let by = match (caller.certificate(), access) {
            (Some(Subject::Server(_)), _) if is_passed_on => return None,
            (Some(Subject::Server(server)), _) => format!("server:{}", server.0),
            (Some(Subject::Operator), _) => {
                let fingerprint = caller
                    .fingerprint()
                    .map(|fingerprint| fingerprint.to_string());
                format!("certificate:{:.12}", fingerprint.unwrap_or_default())
            }
            (None, Access::Anonymous) => return None,
            (None, Access::ReadOnly) => {
                format!("read-token:{}", self.tokens.as_ref()?.read_only.id())
            }
            (None, _) => format!("token:{}", self.tokens.as_ref()?.operator.id()),
        };
        if let Some(polled) = POLLED_PATHS.into_iter().find(|polled| *polled == path)
            && (method == Method::GET || path == COPIES_PATH)
            && self.is_repeated(clock::now(), (by.clone(), address, polled))
        {
            return None;
        }
        let mut words = vec![format!("{method} {path:.TEXT_CHARS_MAX$}")];
        if let Ok(Query(query)) = Query::try_from_uri(request.uri()) {
            words.extend(shown(&query));
        }
        Some(Line {
            by,
            address,
            words,
            body: BodyArguments::default(),
            status: None,
        })
    }

    fn is_repeated(&self, now: Micros, poll: Poll) -> bool {
        let mut polls = self.polls.lock().unwrap_or_else(PoisonError::into_inner);
        if polls.get(&poll).is_some_and(|until| now < *until) {
            return true;
        }
        polls.retain(|_, until| now < *until);
        if polls.len() < POLLS_MAX {
            polls.insert(poll, now + POLL_INTERVAL);
        }
        false
    }
}

/// Runs a request, and logs it with the status of its response.
pub(crate) async fn record(
    State(log): State<Arc<AuditLog>>,
    Extension(caller): Extension<Caller>,
    Extension(access): Extension<Access>,
    mut request: Request,
    next: Next,
) -> Response {
    let mut line = log.begin(&caller, access, &request);
    if let Some(line) = &line {
        request.extensions_mut().insert(line.body.clone());
    }
    let response = next.run(request).await;
    if let Some(line) = &mut line {
        line.status = Some(response.status().as_u16());
    }
    response
}

fn shown(arguments: &BTreeMap<String, Value>) -> Vec<String> {
    let show = |name| {
        let value = arguments
            .get(name)
            .filter(|value| !value.is_null())?
            .to_string();
        Some(format!("{name}={value:.TEXT_CHARS_MAX$}"))
    };
    SHOWN_ARGUMENTS.into_iter().filter_map(show).collect()
}

#[cfg(test)]
mod tests {
    use synced_protocol::id::ServerId;

    use super::*;

    #[test]
    fn only_a_server_can_mark_a_request_as_logged_elsewhere() {
        let log = AuditLog::new(Some(Tokens::new("a".repeat(32).parse().unwrap(), None)));
        let is_logged = |certificate, path, header: &str| {
            let caller = Caller::new([10, 0, 0, 1].into(), certificate);
            let request = Request::get(path).header(header, 1).body(().into());
            log.begin(&caller, Access::Operator, &request.unwrap())
                .is_some()
        };
        let server = Some(Subject::Server(ServerId(2)));
        for (path, header) in [("/internal/request", "other"), ("/v1/new", "synced-hops")] {
            assert!(!is_logged(server, path, header));
            assert!(is_logged(Some(Subject::Operator), path, header));
            assert!(is_logged(None, path, header));
        }
        assert!(is_logged(server, "/v1/new", "other"));
    }

    #[test]
    fn a_poll_is_logged_once_per_interval_and_no_crowd_hides_one() {
        let log = AuditLog::new(None);
        let is_repeated = |now, by: usize| {
            log.is_repeated(now, (by.to_string(), [10, 0, 0, 1].into(), "/metrics"))
        };
        assert!((0..=POLLS_MAX).all(|by| !is_repeated(Micros::ZERO, by)));
        assert!(is_repeated(Micros(1), 0) && !is_repeated(Micros(1), POLLS_MAX));
        assert!(!is_repeated(POLL_INTERVAL, 0));
    }
}
