//! The fate of the operator's recent edits. An edit's key is the sequence number of its entry, so
//! every replica knows it, and a new leader does not append the edit again.

use std::collections::VecDeque;

use synced_protocol::{
    id::{ClientSeq, LogIndex},
    message::Change,
    mutation::{Mutation, Rejection},
};

/// The number of edits that are remembered. It exceeds the API's burst of requests.
const RECEIPTS_MAX: usize = 1_024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EditReceipt {
    Pending,
    Applied(LogIndex),
    Rejected(Rejection),
}

#[derive(Debug)]
struct Edit {
    key: ClientSeq,
    receipt: Option<EditReceipt>,
    /// The number of nodes that the committed entries have ended, or freed of dormant values.
    ended: usize,
}

#[derive(Debug, Default)]
pub(crate) struct EditReceipts(VecDeque<Edit>);

impl EditReceipts {
    pub(crate) fn get(&self, key: ClientSeq) -> Option<EditReceipt> {
        self.find(key)?.receipt
    }

    pub(crate) fn keys(&self) -> impl Iterator<Item = ClientSeq> {
        self.0.iter().map(|edit| edit.key)
    }

    pub(crate) fn count_ended(&self, key: ClientSeq) -> usize {
        self.find(key).map_or(0, |edit| edit.ended)
    }

    pub(crate) fn set(&mut self, key: ClientSeq, receipt: EditReceipt) {
        self.record(key, receipt, 0);
    }

    pub(crate) fn set_applied(&mut self, key: ClientSeq, index: LogIndex, change: &Change) {
        let count = |step: &Mutation| match step {
            Mutation::EndScene { nodes } => nodes.len(),
            Mutation::SetDormant { .. } => 1,
            _ => 0,
        };
        let ended = match change {
            Change::Transaction { transaction, .. } => transaction.steps.iter().map(count).sum(),
            _ => 0,
        };
        self.record(key, EditReceipt::Applied(index), ended);
    }

    pub(super) fn forget_pending(&mut self) {
        for edit in &mut self.0 {
            edit.receipt
                .take_if(|receipt| *receipt == EditReceipt::Pending);
        }
    }

    fn find(&self, key: ClientSeq) -> Option<&Edit> {
        self.0.iter().find(|edit| edit.key == key)
    }

    fn record(&mut self, key: ClientSeq, receipt: EditReceipt, ended: usize) {
        // The later entries of an edit must not hide that one has failed.
        if matches!(self.get(key), Some(EditReceipt::Rejected(_))) {
            return;
        }
        let (receipt, ended) = (Some(receipt), self.count_ended(key) + ended);
        self.0.retain(|edit| edit.key != key);
        self.0.truncate(RECEIPTS_MAX - 1);
        self.0.push_front(Edit {
            key,
            receipt,
            ended,
        });
    }
}
