//! Congestion control.
//!
//! A controller that shrinks its window on loss queues datagrams behind the data in flight. With a
//! round-trip time of 100 ms and 1 % random loss, this adds hundreds of milliseconds to the tail
//! latency of live samples. A player connection therefore estimates a *rate* and tells it to the
//! logic, which sends less. Its window is loose enough for that rate, and holds back only frames
//! and senders that exceed it.

pub(crate) mod controller;
mod delay;
mod estimator;
mod loss;
