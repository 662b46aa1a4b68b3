//! Failover as a game sees it: how long it takes, and what the session reports.

mod random_faults;
mod sessions;
mod stage;
mod streams;
