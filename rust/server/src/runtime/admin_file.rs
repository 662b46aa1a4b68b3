//! The way to the operator of a server alone: requests and answers, a line of JSON each, over TCP on this machine. Who can read the server's
//! folder finds the port and the password there.

use std::{
    collections::VecDeque,
    fs, io,
    io::{BufRead, BufReader, Read as _, Write as _},
    net::{Ipv4Addr, Shutdown, SocketAddr, TcpListener, TcpStream},
    path::{Path, PathBuf},
    sync::{Arc, Weak, mpsc},
    thread,
    time::Duration,
};

use serde_json::Value;
use synced_protocol::hexadecimal;
use synced_transport::Waker;

use super::monitored_server::ServerControl;
use crate::{
    auth::random_secret::random_secret,
    commands::cluster::server_file::write_private,
    exit::{Exit, Failure},
};

const FILE: &str = "operator";
const REQUEST_BYTES_MAX: u64 = 64 * 1024;
/// The most connections that have not sent the password yet. A new one closes the oldest, so that
/// a local user without the password cannot keep the operator out.
const UNAUTHENTICATED_MAX: usize = 32;
/// How long either side waits for the other.
const WAIT_MAX: Duration = Duration::from_secs(5);

/// Lets the operator ask the server, from now until the program ends.
///
/// # Errors
/// What the system refuses.
pub(crate) fn listen(folder: &Path, control: ServerControl, waker: Waker) -> Result<(), Failure> {
    let failure = |error: io::Error| {
        let what = format_args!("{}: {error}", folder.display());
        Failure::new(Exit::Storage, what)
    };
    let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).map_err(failure)?;
    let address = listener.local_addr().map_err(failure)?;
    let password = hexadecimal::encode(&random_secret()?);
    let path = folder.join(FILE);
    fs::create_dir_all(folder).map_err(failure)?;
    // That of the last run.
    let _ = fs::remove_file(&path);
    write_private(&path, format!("{address} {password}\n").as_bytes()).map_err(failure)?;
    let serve = move || {
        let mut unauthenticated: VecDeque<Weak<TcpStream>> = VecDeque::new();
        for stream in listener.incoming().flatten() {
            unauthenticated.retain(|waiting| waiting.strong_count() > 0);
            if unauthenticated.len() >= UNAUTHENTICATED_MAX
                && let Some(oldest) = unauthenticated.pop_front().and_then(|it| it.upgrade())
            {
                // Fails if the client has closed it already.
                let _ = oldest.shutdown(Shutdown::Both);
            }
            let stream = Arc::new(stream);
            unauthenticated.push_back(Arc::downgrade(&stream));
            let (password, control, waker) = (password.clone(), control.clone(), waker.clone());
            // An error means that the client has gone.
            let answer = move || drop(answer_all(stream, &password, &control, &waker));
            if let Err(error) = operator_thread().spawn(answer) {
                tracing::warn!("an operator's connection is closed: {error}");
            }
        }
    };
    operator_thread().spawn(serve).map(drop).map_err(failure)
}

fn operator_thread() -> thread::Builder {
    thread::Builder::new().name("synced-operator".to_owned())
}

/// The listener can close the connection until `unauthenticated` is dropped.
fn answer_all(
    unauthenticated: Arc<TcpStream>,
    password: &str,
    control: &ServerControl,
    waker: &Waker,
) -> io::Result<()> {
    let (mut reader, mut writer) = both_ways(unauthenticated.try_clone()?)?;
    if next_line(&mut reader)? != password {
        return Ok(());
    }
    drop(unauthenticated);
    loop {
        let request = next_line(&mut reader)?;
        if request.is_empty() {
            return Ok(());
        }
        let (answer, answered) = mpsc::channel();
        control.ask(request.into_bytes(), answer);
        waker.wake();
        let answer = answered.recv_timeout(WAIT_MAX).map_err(io::Error::other)?;
        writer.write_all(&answer)?;
        writer.write_all(b"\n")?;
    }
}

fn both_ways(stream: TcpStream) -> io::Result<(BufReader<TcpStream>, TcpStream)> {
    stream.set_read_timeout(Some(WAIT_MAX))?;
    stream.set_write_timeout(Some(WAIT_MAX))?;
    stream.set_nodelay(true)?;
    Ok((BufReader::new(stream.try_clone()?), stream))
}

/// Without its end; empty when the other side has gone.
fn next_line(reader: &mut BufReader<TcpStream>) -> io::Result<String> {
    let mut line = String::new();
    reader.take(REQUEST_BYTES_MAX).read_line(&mut line)?;
    Ok(line.trim_end().to_owned())
}

/// A server alone that runs on this machine.
#[derive(Debug)]
pub(crate) struct LocalServer {
    folder: PathBuf,
    reader: BufReader<TcpStream>,
    writer: TcpStream,
}

impl LocalServer {
    /// Whether a server alone has this folder as its `data_dir`.
    pub(crate) fn is_at(folder: &Path) -> bool {
        folder.join(FILE).exists()
    }

    /// Reaches the server.
    ///
    /// # Errors
    /// When it does not run, or somebody else's folder it is.
    pub(crate) fn reach(folder: &Path) -> Result<Self, Failure> {
        let path = folder.join(FILE);
        let text = fs::read_to_string(&path)
            .map_err(|error| Failure::configuration(format_args!("{}: {error}", path.display())))?;
        let (address, password) = text.trim_end().split_once(' ').unwrap_or_default();
        let reach = || -> io::Result<_> {
            let address: SocketAddr = address.parse().map_err(io::Error::other)?;
            let (reader, mut writer) = both_ways(TcpStream::connect_timeout(&address, WAIT_MAX)?)?;
            writeln!(writer, "{password}")?;
            Ok((reader, writer))
        };
        let (reader, writer) = reach().map_err(|error| unanswered(folder, &error))?;
        Ok(Self {
            folder: folder.to_owned(),
            reader,
            writer,
        })
    }

    /// Sends a request, and returns the whole answer.
    ///
    /// # Errors
    /// When the server has ended meanwhile.
    pub(crate) fn ask(&mut self, request: &Value) -> Result<Value, Failure> {
        let mut line = String::new();
        let answered =
            writeln!(self.writer, "{request}").and_then(|()| self.reader.read_line(&mut line));
        answered.map_err(|error| unanswered(&self.folder, &error))?;
        serde_json::from_str(&line).map_err(|error| unanswered(&self.folder, &error))
    }
}

fn unanswered(folder: &Path, error: &dyn std::error::Error) -> Failure {
    Failure::new(
        Exit::Unanswered,
        format_args!(
            "the server of {} does not answer: {error}; does it run?",
            folder.display()
        ),
    )
}
