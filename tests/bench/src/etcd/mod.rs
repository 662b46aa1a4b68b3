//! Compares a cluster with etcd, the most widely used Raft store.

mod client;
mod cluster;
mod load;
mod put;
mod section;

pub(crate) use section::SECTION;
