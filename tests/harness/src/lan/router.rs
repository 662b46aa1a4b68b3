//! A home router with Debian's miniupnpd.

use std::{
    fs,
    net::Ipv4Addr,
    path::Path,
    process::Command,
    thread,
    time::{Duration, Instant},
};

use super::{Lan, command::run};
use crate::{Failure, Outcome, process::Process, setup};

const WAIT_TIME_MAX: Duration = Duration::from_secs(60);
/// Translates addresses, and lets nothing in except what miniupnpd adds to its chains.
const FIREWALL: &str = "table inet filter {
    chain miniupnpd {}
    chain prerouting_miniupnpd {}
    chain postrouting_miniupnpd {}
    chain forward {
        type filter hook forward priority 0; policy drop;
        iifname eth0 accept; ct state established accept; jump miniupnpd
    }
    chain prerouting { type nat hook prerouting priority -100; jump prerouting_miniupnpd; }
    chain postrouting { type nat hook postrouting priority 100; oifname wan masquerade; }
}
";

/// A running miniupnpd. It is killed when dropped.
#[derive(Debug)]
pub struct UpnpRouter {
    process: Process,
}

impl UpnpRouter {
    /// Starts a router on a host that has an interface `wan` (see [`Lan::put_outside`]). It claims
    /// the address `public`, and `rule` is a permission such as `allow 0-65535 0.0.0.0/0 0-65535`.
    ///
    /// # Errors
    /// Fails if miniupnpd is unavailable or does not start.
    pub fn start(
        lan: &Lan,
        host: u8,
        public: Option<Ipv4Addr>,
        rule: &str,
        folder: &Path,
    ) -> Outcome<Self> {
        let file = |name: &str, text: &str| {
            let path = folder.join(name);
            fs::write(&path, text).map_err(Failure::of(path.display()))?;
            Ok::<_, Failure>(path)
        };
        lan.enable_forwarding(host)?;
        let mut nft = Command::new(lan.namespaces.tool("nft"));
        nft.arg("-f")
            .arg(file("firewall", &format!("flush ruleset\n{FIREWALL}"))?);
        run(&mut lan.on(host, &nft))?;

        let claim = public
            .map(|ip| format!("ext_ip={ip}\n"))
            .unwrap_or_default();
        let settings = format!(
            "ext_ifname=wan\nlistening_ip=eth0\n{claim}ipv6_disable=yes\nsecure_mode=yes\n\
             uuid=3d3cec3a-8cf0-11e0-98ee-001a6bd2d07b\n{rule}\n"
        );
        let mut command = Command::new(setup::path("upnp")?);
        command
            .arg("-d")
            .arg("-f")
            .arg(file("miniupnpd.conf", &settings)?);
        command.arg("-P").arg(file("miniupnpd.pid", "")?);
        let log = folder.join("miniupnpd.log");
        let mut process = Process::spawn("miniupnpd", &mut lan.on(host, &command), &log)?;
        process.wait_for_line("it listened", WAIT_TIME_MAX, |line| {
            line.contains("HTTP listening").then_some(())
        })?;
        Ok(Self { process })
    }

    /// Waits until `count` lines of the router's log contain `text`.
    ///
    /// # Errors
    /// Fails on timeout.
    pub fn wait_for_log(&self, text: &str, count: usize) -> Outcome {
        let deadline = Instant::now() + WAIT_TIME_MAX;
        while self.process.output().matches(text).count() < count {
            if Instant::now() > deadline {
                return Err(self
                    .process
                    .failure(&format!("did not log {text:?} {count} times")));
            }
            thread::sleep(Duration::from_millis(20));
        }
        Ok(())
    }
}
