//! Reads the head of the HTTP request or response that opens a tunnel.

use std::io;

use tokio::io::{AsyncRead, AsyncReadExt};

use crate::limits::TUNNEL_HEAD_BYTES_MAX;

const END: &str = "\r\n\r\n";

/// Reads up to the empty line. Neither side sends a packet before the response, so anything that
/// follows the head is discarded.
pub(super) async fn read_head(stream: &mut (impl AsyncRead + Unpin)) -> io::Result<Vec<u8>> {
    let (mut bytes, length) = read_through_head(stream).await?;
    bytes.truncate(length);
    Ok(bytes)
}

/// Reads at least up to the empty line. Returns all bytes that were read, and the head's length.
pub(super) async fn read_through_head(
    stream: &mut (impl AsyncRead + Unpin),
) -> io::Result<(Vec<u8>, usize)> {
    let mut limited = stream.take(TUNNEL_HEAD_BYTES_MAX as u64);
    let mut head = Vec::with_capacity(1024);
    loop {
        let start = head.len().saturating_sub(END.len());
        if limited.read_buf(&mut head).await? == 0 {
            return Err(io::Error::other("the HTTP head is incomplete or too long"));
        }
        let mut windows = head[start..].windows(END.len());
        if let Some(at) = windows.position(|bytes| bytes == END.as_bytes()) {
            return Ok((head, start + at + END.len()));
        }
    }
}

/// Returns the value of the last header with this name.
pub(super) fn header(head: &[u8], name: &str) -> Option<String> {
    let head = String::from_utf8_lossy(head);
    let mut headers = head.lines().rev().filter_map(|line| line.split_once(':'));
    let (_, value) = headers.find(|(found, _)| found.eq_ignore_ascii_case(name))?;
    Some(value.trim().to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn a_head_may_arrive_in_pieces_and_is_limited() {
        let mut pieces = b"GET /\r\n\r".chain(&b"\nbody"[..]);
        assert_eq!(read_head(&mut pieces).await.unwrap(), b"GET /\r\n\r\n");
        assert!(read_head(&mut tokio::io::repeat(b'x')).await.is_err());
    }
}
