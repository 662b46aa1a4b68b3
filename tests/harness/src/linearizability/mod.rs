//! Checks whether a history of concurrent operations is linearizable (Herlihy and Wing, 1990).
//!
//! [`check`] searches for an order of the operations that respects real time and the model. It uses
//! the algorithm of Wing and Gong with the cache of Lowe (2017), so it never tries the same
//! operations in the same state twice. Histories of independent objects are checked separately,
//! because their union is linearizable if and only if each of them is.

mod checker;
mod recorder;
mod register;

pub use checker::{Model, Operation, Verdict, check};
pub use recorder::{Histories, HistoryRecorder};
pub use register::{Register, RegisterInput, RegisterResponse, RegisterVersion};
