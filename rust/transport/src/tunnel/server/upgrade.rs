//! Checks the HTTP request that asks for a tunnel.

use tokio_websockets::ServerBuilder;

use crate::address::tcp_route::{HTTPS_PORT, is_path};

/// A valid request for a tunnel to this server.
#[derive(Debug)]
pub(super) struct Upgrade {
    /// The response that opens the tunnel.
    pub(super) response: Vec<u8>,
    /// The last `X-Forwarded-For` header, which the nearest proxy has written.
    pub(super) forwarded_for: String,
}

/// Why a request is refused, as an HTTP status.
#[derive(Debug, PartialEq, Eq, thiserror::Error)]
pub(super) enum Refusal {
    #[error("400 Bad Request")]
    Malformed,
    /// Browsers send an `Origin`, and games do not. Without this check, any web page could reach a
    /// server in its visitor's private network.
    #[error("403 Forbidden")]
    Browser,
    #[error("404 Not Found")]
    OtherServer,
    #[error("503 Service Unavailable")]
    Full,
}

impl Refusal {
    pub(super) fn response(&self) -> String {
        format!("HTTP/1.1 {self}\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")
    }
}

/// Checks the `head` of a request to the server with this UDP port.
pub(super) async fn check(head: &[u8], udp_port: u16) -> Result<Upgrade, Refusal> {
    // The library panics on some paths that are not valid URIs.
    let wanted = wanted_port(head).ok_or(Refusal::OtherServer)?;
    // It also answers at once, so it writes to a buffer.
    let mut response = Vec::new();
    let stream = tokio::io::join(head, &mut response);
    let accepted = ServerBuilder::new().accept(stream).await;
    let (request, _) = accepted.map_err(|_| Refusal::Malformed)?;
    let headers = request.headers();
    if headers.contains_key("origin") {
        return Err(Refusal::Browser);
    }
    let value = |name: &'static str| {
        let last = headers.get_all(name).iter().next_back();
        // A client could otherwise void the address that a proxy appends to its header.
        String::from_utf8_lossy(last.map_or(&[][..], |value| value.as_bytes()))
    };
    // A client that has dialed the number it wants has come through a port mapping, which the
    // server cannot see. Any other port, such as 443, may lead to a neighbor on the same machine.
    let is_mapped = wanted != HTTPS_PORT && value("host").ends_with(&format!(":{wanted}"));
    if wanted != udp_port && !is_mapped {
        return Err(Refusal::OtherServer);
    }
    Ok(Upgrade {
        response,
        forwarded_for: value("x-forwarded-for").into_owned(),
    })
}

/// Returns the last segment of the path. The other segments concern only proxies.
fn wanted_port(head: &[u8]) -> Option<u16> {
    let mut words = head.strip_prefix(b"GET ")?.split(|byte| *byte == b' ');
    let path = str::from_utf8(words.next()?).ok();
    let (_, port) = path.filter(|path| is_path(path))?.rsplit_once('/')?;
    port.parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    async fn ask(path: &str, headers: &str) -> Result<String, Refusal> {
        let head = format!(
            "GET {path} HTTP/1.1\r\nUpgrade: websocket\r\nConnection: Upgrade\r\n{headers}\
             Sec-WebSocket-Key: AAAAAAAAAAAAAAAAAAAAAA==\r\nSec-WebSocket-Version: 13\r\n\r\n"
        );
        Ok(check(head.as_bytes(), 4870).await?.forwarded_for)
    }

    #[tokio::test]
    async fn only_games_that_want_this_server_get_a_tunnel() {
        let forwarded = "X-Forwarded-For: a\r\nx-forwarded-for: b\r\n";
        assert_eq!(ask("/any/4870", forwarded).await.unwrap(), "b");
        assert_eq!(
            ask("/4870", "X-Forwarded-For: é, b\r\n").await.unwrap(),
            "é, b"
        );
        assert!(ask("/synced/5000", "Host: a:5000\r\n").await.is_ok());
        for (path, headers, refusal) in [
            ("/synced/4871", "Host: a:443\r\n", Refusal::OtherServer),
            ("/", "", Refusal::OtherServer),
            ("/<`/4870", "", Refusal::OtherServer),
            ("/synced/4870", "Origin: null\r\n", Refusal::Browser),
            ("/synced/4870", "no colon\r\n", Refusal::Malformed),
        ] {
            assert_eq!(ask(path, headers).await, Err(refusal), "{path}");
        }
    }
}
