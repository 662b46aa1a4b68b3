//! A headless Chromium with one page, controlled through the `DevTools` protocol on a pipe.

use std::{
    fs::{self, File},
    io::{BufRead, BufReader, Write},
    os::{fd::OwnedFd, unix::net::UnixStream},
    path::{Path, PathBuf},
    process::{Child, Command},
    thread,
    time::{Duration, Instant},
};

use base64::{Engine, prelude::BASE64_STANDARD};
use serde::de::DeserializeOwned;
use serde_json::{Value, json};
use synced_harness::{Failure, Outcome, process::tail, setup};

/// The timeout for a command or a condition. Allows for a busy machine.
const TIME_MAX: Duration = Duration::from_secs(60);
/// The polling interval.
const POLL: Duration = Duration::from_millis(50);
/// Chromium reads commands from descriptor 3, and answers on descriptor 4.
const REDIRECTION: &str = r#"exec "$0" "$@" 3<&0 4<&0 </dev/null >&2"#;
const OPTIONS: [&str; 8] = [
    "--headless",
    "--remote-debugging-pipe",
    "--window-size=1280,900",
    "--disable-gpu",
    "--no-first-run",
    "--no-proxy-server",
    "--disable-background-networking",
    "--disable-component-update",
];

/// A running browser. It is closed when dropped.
#[derive(Debug)]
pub struct Browser {
    child: Child,
    pipe: BufReader<UnixStream>,
    folder: PathBuf,
    last_id: u64,
    /// The session of the page, once it is attached.
    session: Option<Value>,
    errors: Vec<String>,
}

impl Browser {
    /// Starts the browser of `scripts/setup browser` with further command-line options. Its profile
    /// and its log go to `folder`.
    ///
    /// # Errors
    /// Fails if this machine has no browser, or if it does not start.
    pub fn start(folder: &Path, options: &[&str]) -> Outcome<Self> {
        let (ours, theirs) = UnixStream::pair().map_err(Failure::of("the browser's pipe"))?;
        ours.set_read_timeout(Some(TIME_MAX))
            .map_err(Failure::of("the browser's pipe"))?;
        let log = File::create(folder.join("browser.log")).map_err(Failure::of("browser.log"))?;
        // Chromium refuses to run its sandbox as root.
        let sandbox = rustix::process::geteuid()
            .is_root()
            .then_some("--no-sandbox");
        let child = Command::new("sh")
            .args(["-c", REDIRECTION])
            .arg(setup::path("browser")?)
            .args(OPTIONS)
            .args(sandbox)
            .args(options)
            .arg(format!(
                "--user-data-dir={}",
                folder.join("browser").display()
            ))
            .stdin(OwnedFd::from(theirs))
            .stderr(log)
            .spawn()
            .map_err(Failure::of("cannot start the browser"))?;
        let mut browser = Self {
            child,
            pipe: BufReader::new(ours),
            folder: folder.to_owned(),
            last_id: 0,
            session: None,
            errors: Vec::new(),
        };
        let page = browser.call("Target.createTarget", &json!({"url": "about:blank"}))?;
        let attach = json!({"targetId": page["targetId"], "flatten": true});
        browser.session = Some(browser.call("Target.attachToTarget", &attach)?["sessionId"].take());
        browser.call("Runtime.enable", &json!({}))?;
        browser.call("Log.enable", &json!({}))?;
        Ok(browser)
    }

    /// Navigates to a URL and waits until its page has loaded.
    ///
    /// # Errors
    /// Fails if the server cannot be reached.
    pub fn open(&mut self, url: &str) -> Outcome {
        let navigation = self.call("Page.navigate", &json!({ "url": url }))?;
        match navigation["errorText"].as_str() {
            Some(error) => Err(self.failure(&format!("{url}: {error}"))),
            None => self.until("document.readyState == 'complete'"),
        }
    }

    /// Returns the value of a JavaScript expression, and awaits it if it is a promise.
    ///
    /// # Errors
    /// Fails if the expression throws or the value has a different type.
    pub fn get<T: DeserializeOwned>(&mut self, expression: &str) -> Outcome<T> {
        let request =
            json!({"expression": expression, "awaitPromise": true, "returnByValue": true});
        let mut answer = self.call("Runtime.evaluate", &request)?;
        if let Some(thrown) = answer.get("exceptionDetails") {
            let error = &thrown["exception"]["description"];
            return Err(self.failure(&format!("{expression}: {error}")));
        }
        serde_json::from_value(answer["result"]["value"].take())
            .map_err(|error| self.failure(&format!("{expression}: {error}")))
    }

    /// Waits until a JavaScript expression is truthy.
    ///
    /// # Errors
    /// Fails if the expression throws, or on timeout. A timeout leaves a screenshot in the folder.
    pub fn until(&mut self, condition: &str) -> Outcome {
        let deadline = Instant::now() + TIME_MAX;
        while !self.get::<bool>(&format!("Boolean({condition})"))? {
            if Instant::now() > deadline {
                self.screenshot(&self.folder.join("timeout.png"))?;
                let text: String = self.get("document.body.innerText")?;
                let failure = self.failure(&format!("timed out: {condition}"));
                return Err(failure.with("the page", &text));
            }
            thread::sleep(POLL);
        }
        Ok(())
    }

    /// Waits until the first element that matches a CSS selector visibly contains `text`.
    ///
    /// # Errors
    /// See [`until`](Self::until).
    pub fn until_text(&mut self, selector: &str, text: &str) -> Outcome {
        let (element, text) = (element(selector), json!(text));
        self.until(&format!(
            "{element}?.checkVisibility() && {element}.innerText.includes({text})"
        ))
    }

    /// Waits for the first element that matches a CSS selector, and clicks it.
    ///
    /// # Errors
    /// See [`until`](Self::until).
    pub fn click(&mut self, selector: &str) -> Outcome {
        // A mouse event could miss an element that has just moved.
        let element = element(selector);
        self.until(&format!(
            "{element}?.checkVisibility() && ({element}.click(), true)"
        ))
    }

    /// Waits for the first element that matches a CSS selector, and moves the focus to it.
    ///
    /// # Errors
    /// See [`until`](Self::until).
    pub fn focus(&mut self, selector: &str) -> Outcome {
        let element = element(selector);
        self.until(&format!(
            "{element}?.checkVisibility() && ({element}.focus(), true)"
        ))
    }

    /// Replaces the text of the first input that matches a CSS selector.
    ///
    /// # Errors
    /// See [`until`](Self::until).
    pub fn fill(&mut self, selector: &str, text: &str) -> Outcome {
        self.focus(selector)?;
        self.get::<()>("document.activeElement.select()")?;
        self.call("Input.insertText", &json!({ "text": text }))
            .map(drop)
    }

    /// Presses and releases a named key, such as `Enter` or `ArrowDown`.
    ///
    /// # Errors
    /// Fails if the browser does not answer.
    pub fn press(&mut self, key: &str) -> Outcome {
        let text = if key == "Enter" { "\r" } else { "" };
        for kind in ["keyDown", "keyUp"] {
            self.call(
                "Input.dispatchKeyEvent",
                &json!({"type": kind, "key": key, "text": text}),
            )?;
        }
        Ok(())
    }

    /// Writes the visible part of the page to a PNG file.
    ///
    /// # Errors
    /// Fails if the file cannot be written.
    pub fn screenshot(&mut self, path: &Path) -> Outcome {
        let image = self.call("Page.captureScreenshot", &json!({}))?;
        let bytes = BASE64_STANDARD
            .decode(image["data"].as_str().unwrap_or_default())
            .map_err(|error| self.failure(&format!("the screenshot: {error}")))?;
        fs::write(path, bytes).map_err(Failure::of(path.display()))
    }

    /// Returns the uncaught exceptions and the violations of security policies so far.
    #[must_use]
    pub fn errors(&self) -> &[String] {
        &self.errors
    }

    /// Sends a command of the `DevTools` protocol to the page, and returns its result.
    ///
    /// # Errors
    /// Fails if the browser rejects the command or does not answer.
    pub fn call(&mut self, method: &str, parameters: &Value) -> Outcome<Value> {
        self.last_id += 1;
        let mut command = json!({"id": self.last_id, "method": method, "params": parameters});
        if let Some(session) = &self.session {
            command["sessionId"] = session.clone();
        }
        let sent = self
            .pipe
            .get_mut()
            .write_all(format!("{command}\0").as_bytes());
        sent.map_err(|error| self.failure(&format!("{method}: {error}")))?;
        loop {
            let mut message = self.receive(method)?;
            if message["id"] != self.last_id {
                self.on_event(&message);
            } else if let Some(error) = message.get("error") {
                return Err(self.failure(&format!("{method}: {error}")));
            } else {
                return Ok(message["result"].take());
            }
        }
    }

    fn receive(&mut self, method: &str) -> Outcome<Value> {
        let mut bytes = Vec::new();
        let read = self.pipe.read_until(0, &mut bytes);
        read.map_err(|error| self.failure(&format!("no answer to {method}: {error}")))?;
        bytes.pop();
        serde_json::from_slice(&bytes).map_err(|_| self.failure(&format!("ended during {method}")))
    }

    fn on_event(&mut self, event: &Value) {
        let (thrown, logged) = (
            &event["params"]["exceptionDetails"],
            &event["params"]["entry"],
        );
        if event["method"] == "Runtime.exceptionThrown" {
            self.errors
                .push(thrown["exception"]["description"].to_string());
        } else if logged["source"] == "security" && logged["level"] == "error" {
            self.errors.push(logged["text"].to_string());
        }
    }

    fn failure(&self, text: &str) -> Failure {
        let log = fs::read_to_string(self.folder.join("browser.log")).unwrap_or_default();
        Failure::new(format!("browser: {text}"))
            .with("the end of its log", &tail(&log))
            .with("errors of the page", &self.errors.join("\n"))
    }
}

/// Chromium's other processes end with the first one.
impl Drop for Browser {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

fn element(selector: &str) -> String {
    format!("document.querySelector({})", json!(selector))
}
