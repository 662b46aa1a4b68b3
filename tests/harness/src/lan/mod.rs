//! Emulates a network of several hosts on this machine, with partitions and packet loss.
//!
//! Each host is a network namespace. A bridge in another namespace connects the hosts to each other
//! and to the tests. Faults are nftables rules on that bridge, so several faults can start or end
//! atomically. Requires root and kernel support for namespaces and nftables.

mod cluster;
mod command;
mod faults;
mod icmp;
mod router;

use std::{
    ffi::OsStr,
    net::Ipv4Addr,
    path::PathBuf,
    process::{self, Command},
    sync::atomic::{AtomicU32, Ordering},
};

use crate::{Outcome, setup};

pub use cluster::LanCluster;
use command::{output, run};
use faults::BridgeFaults;
pub use icmp::IcmpForger;
pub use router::UpnpRouter;

/// The maximum number of hosts in one network.
pub const HOSTS_MAX: u8 = 200;
/// The host number of the test process.
pub const HERE: u8 = 254;
const SUBNETS: u32 = 250;

/// The number of networks that this process has created. Names are not reused, because the kernel
/// removes a network with a delay.
static NETWORKS_MADE: AtomicU32 = AtomicU32::new(0);

/// An emulated network of hosts numbered from 1. Dropping it removes them.
#[derive(Debug)]
pub struct Lan {
    faults: BridgeFaults,
    namespaces: Namespaces,
    subnet: u8,
}

impl Lan {
    /// Creates a network with this many hosts, at most [`HOSTS_MAX`].
    ///
    /// # Errors
    /// Fails if this machine or user cannot create network namespaces.
    pub fn new(hosts: u8) -> Outcome<Self> {
        let tools = setup::path("network")?;
        let (process, made) = (process::id(), NETWORKS_MADE.fetch_add(1, Ordering::Relaxed));
        let namespaces = Namespaces {
            tools,
            name: format!("syn{process}n{made}"),
            hosts: hosts.min(HOSTS_MAX),
        };
        let subnet = (process.wrapping_add(made) % SUBNETS) as u8;
        namespaces.build(subnet)?;
        let nft = || namespaces.within(&namespaces.bridge(), namespaces.tool("nft"));
        Ok(Self {
            faults: BridgeFaults::begin(nft)?,
            namespaces,
            subnet,
        })
    }

    /// Returns a host's IP address.
    #[must_use]
    pub const fn address(&self, host: u8) -> Ipv4Addr {
        address(self.subnet, host)
    }

    /// Wraps a command so that it runs on a host.
    #[must_use]
    pub fn on(&self, host: u8, command: &Command) -> Command {
        let namespace = self.namespaces.host(host);
        let mut wrapped = self.namespaces.within(&namespace, command.get_program());
        wrapped.args(command.get_args());
        for (key, value) in command.get_envs() {
            match value {
                Some(value) => wrapped.env(key, value),
                None => wrapped.env_remove(key),
            };
        }
        wrapped
    }

    /// Runs `ip` or `nft` on a host, and returns its output. `arguments` are split at spaces.
    ///
    /// # Errors
    /// Fails if the tool does.
    pub fn configure(&self, host: u8, tool: &str, arguments: &str) -> Outcome<String> {
        let mut command = Command::new(self.namespaces.tool(tool));
        output(&mut self.on(host, command.args(arguments.split(' '))))
    }

    /// Moves a host out of this network, to the far side of `router`, whose new interface `wan` has
    /// the address `public`. The host gets the next address, and keeps only its route to the tests.
    ///
    /// # Errors
    /// Fails if `ip` rejects a change.
    pub fn put_outside(&self, host: u8, router: u8, public: Ipv4Addr) -> Outcome {
        let (far, own) = (self.namespaces.host(host), self.address(host));
        let next = Ipv4Addr::from_bits(public.to_bits() + 1);
        let steps = [
            (
                router,
                format!("link add wan type veth peer name wan netns {far}"),
            ),
            (router, format!("address add {public}/24 dev wan")),
            (router, "link set wan up".to_owned()),
            (host, format!("address add {next}/24 dev wan")),
            (host, "link set wan up".to_owned()),
            (host, format!("address delete {own}/24 dev eth0")),
            (
                host,
                format!("address add {own} peer {} dev eth0", self.address(HERE)),
            ),
        ];
        let mut steps = steps.iter();
        steps.try_for_each(|(host, step)| self.configure(*host, "ip", step).map(drop))
    }

    /// Moves `host` into a home of its own, for which this network is the internet. Its `router`
    /// picks a random port for each destination, and lets only answers in.
    ///
    /// # Errors
    /// Fails if `ip` or `nft` rejects a step.
    pub fn put_behind(&self, host: u8, router: u8) -> Outcome {
        let gateway = Ipv4Addr::new(192, 168, host, 1);
        self.put_outside(host, router, gateway)?;
        self.configure(host, "ip", &format!("route add default via {gateway}"))?;
        self.enable_forwarding(router)?;
        let rules = "add table ip home; \
            add chain ip home out { type nat hook postrouting priority 100; }; \
            add rule ip home out oifname eth0 masquerade fully-random; \
            add chain ip home in { type filter hook forward priority 0; }; \
            add rule ip home in iifname eth0 ct state new drop";
        self.configure(router, "nft", rules).map(drop)
    }

    fn enable_forwarding(&self, host: u8) -> Outcome {
        let mut forwarding = Command::new("sh");
        forwarding.args(["-c", "echo 1 >/proc/sys/net/ipv4/ip_forward"]);
        run(&mut self.on(host, &forwarding))
    }

    /// Drops all packets from `from` to `to`, in this direction only.
    ///
    /// # Errors
    /// Fails if `nft` rejects the change.
    pub fn cut(&mut self, from: &[u8], to: &[u8]) -> Outcome {
        let pairs: Vec<_> = pairs(from, to).collect();
        let rules = pairs.into_iter().map(|(from, to)| self.between(from, to));
        let rules: Vec<_> = rules.collect();
        self.faults.add(&rules)
    }

    /// Partitions the network into these groups.
    ///
    /// # Errors
    /// Fails if `nft` rejects the change.
    pub fn partition(&mut self, groups: &[&[u8]]) -> Outcome {
        let apart = (0..groups.len()).flat_map(|one| {
            let others = (0..groups.len()).filter(move |other| *other != one);
            others.flat_map(move |other| pairs(groups[one], groups[other]))
        });
        let rules: Vec<_> = apart.map(|(from, to)| self.between(from, to)).collect();
        self.faults.add(&rules)
    }

    /// Drops this percentage of the packets to these hosts; at most 99.
    ///
    /// # Errors
    /// Fails if `nft` rejects the change.
    pub fn drop_packets(&mut self, hosts: &[u8], percent: u8) -> Outcome {
        let rules = hosts.iter().map(|host| {
            let to = self.address(*host);
            format!("ip daddr {to} numgen random mod 100 < {percent} drop")
        });
        let rules: Vec<_> = rules.collect();
        self.faults.add(&rules)
    }

    /// Removes all faults.
    ///
    /// # Errors
    /// Fails if `nft` rejects the change.
    pub fn heal(&mut self) -> Outcome {
        self.faults.end_all()
    }

    fn between(&self, from: u8, to: u8) -> String {
        let [from, to] = [from, to].map(|host| self.address(host));
        format!("ip saddr {from} ip daddr {to} drop")
    }
}

const fn address(subnet: u8, host: u8) -> Ipv4Addr {
    Ipv4Addr::new(10, 213, subnet, host)
}

fn pairs<'a>(from: &'a [u8], to: &'a [u8]) -> impl Iterator<Item = (u8, u8)> + 'a {
    let to_all = |from: u8| to.iter().map(move |to| (from, *to));
    from.iter().copied().flat_map(to_all)
}

/// The network namespaces of one network. Deleting one deletes its interfaces.
#[derive(Debug)]
struct Namespaces {
    tools: PathBuf,
    name: String,
    hosts: u8,
}

impl Namespaces {
    fn build(&self, subnet: u8) -> Outcome {
        let (name, bridge) = (self.name.as_str(), self.bridge());
        self.ip(["netns", "add", &bridge])?;
        self.ip([
            "-n",
            &bridge,
            "link",
            "add",
            "bridge",
            "type",
            "bridge",
            "forward_delay",
            "0",
        ])?;
        self.ip(["-n", &bridge, "link", "set", "bridge", "up"])?;
        self.ip([
            "link", "add", name, "type", "veth", "peer", "name", "here", "netns", &bridge,
        ])?;
        self.ip(["address", "add", &cidr(subnet, HERE), "dev", name])?;
        self.ip(["link", "set", name, "up"])?;
        self.attach("here")?;
        (1..=self.hosts).try_for_each(|host| self.build_host(subnet, host))
    }

    fn build_host(&self, subnet: u8, host: u8) -> Outcome {
        let (namespace, port) = (self.host(host), format!("host{host}"));
        self.ip(["netns", "add", &namespace])?;
        self.ip([
            "-n",
            &namespace,
            "link",
            "add",
            "eth0",
            "type",
            "veth",
            "peer",
            "name",
            &port,
            "netns",
            &self.bridge(),
        ])?;
        self.attach(&port)?;
        let address = cidr(subnet, host);
        self.ip(["-n", &namespace, "address", "add", &address, "dev", "eth0"])?;
        self.ip(["-n", &namespace, "link", "set", "eth0", "up"])?;
        self.ip(["-n", &namespace, "link", "set", "lo", "up"])
    }

    /// Attaches a port to the bridge.
    fn attach(&self, port: &str) -> Outcome {
        let bridge = self.bridge();
        self.ip(["-n", &bridge, "link", "set", port, "master", "bridge", "up"])
    }

    fn bridge(&self) -> String {
        format!("{}s", self.name)
    }

    fn host(&self, host: u8) -> String {
        format!("{}h{host}", self.name)
    }

    fn tool(&self, name: &str) -> PathBuf {
        self.tools.join(name)
    }

    fn within(&self, namespace: &str, program: impl AsRef<OsStr>) -> Command {
        let mut command = Command::new(self.tool("ip"));
        command.args(["netns", "exec", namespace]).arg(program);
        command
    }

    fn ip<'a>(&self, arguments: impl IntoIterator<Item = &'a str>) -> Outcome {
        run(Command::new(self.tool("ip")).args(arguments))
    }
}

impl Drop for Namespaces {
    fn drop(&mut self) {
        // Errors are ignored, because some namespaces may never have been created.
        for host in 1..=self.hosts {
            let _ = self.ip(["netns", "delete", &self.host(host)]);
        }
        let _ = self.ip(["netns", "delete", &self.bridge()]);
        let _ = self.ip(["link", "delete", &self.name]);
    }
}

fn cidr(subnet: u8, host: u8) -> String {
    format!("{}/24", address(subnet, host))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn reaches(lan: &Lan, from: u8, to: u8) -> bool {
        let script = format!("exec 3<>/dev/tcp/{}/9", lan.address(to));
        let mut command = Command::new("timeout");
        command.args(["0.5", "bash", "-c", &script]);
        if from != HERE {
            command = lan.on(from, &command);
        }
        let output = command.output().unwrap();
        // Nothing listens on that port, so a reachable host refuses the connection.
        String::from_utf8_lossy(&output.stderr).contains("refused")
    }

    #[test]
    fn hosts_reach_each_other_except_while_they_are_partitioned() {
        let mut lan = Lan::new(3).unwrap();
        assert!(reaches(&lan, 1, 2) && reaches(&lan, 2, 1) && reaches(&lan, HERE, 1));
        lan.partition(&[&[1], &[2, 3, HERE]]).unwrap();
        assert!(!reaches(&lan, 1, 2) && !reaches(&lan, 2, 1) && !reaches(&lan, HERE, 1));
        assert!(reaches(&lan, 2, 3) && reaches(&lan, HERE, 3));
        lan.heal().unwrap();
        assert!(reaches(&lan, 1, 2) && reaches(&lan, HERE, 1));
        // The reply does not arrive.
        lan.cut(&[2], &[1]).unwrap();
        assert!(!reaches(&lan, 1, 2) && reaches(&lan, 3, 1));
        lan.heal().unwrap();
        lan.drop_packets(&[1], 99).unwrap();
        assert!(!(0..5).all(|_| reaches(&lan, 2, 1)) && reaches(&lan, 2, 3));
        let refused = lan.faults.add(&["nonsense".to_owned()]).unwrap_err();
        assert!(refused.to_string().contains("nonsense"), "{refused}");
        lan.heal().unwrap();
        assert!(reaches(&lan, 2, 1));
    }
}
