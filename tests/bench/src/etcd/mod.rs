//! A cluster and a gRPC client for comparing with etcd, the most widely used Raft store.

mod client;
mod cluster;
mod put;

pub use client::EtcdClient;
pub use cluster::{EtcdCluster, EtcdPeers};
