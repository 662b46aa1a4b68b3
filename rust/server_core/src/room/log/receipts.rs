//! The fate of the operator's recent edits. An edit's key is the sequence number of its entry, so
//! every replica knows it, and a new leader does not append the edit again.

use std::collections::VecDeque;

use synced_protocol::{
    id::{ClientSeq, LogIndex},
    mutation::Rejection,
};

/// The number of edits that are remembered. It exceeds the API's burst of requests.
const RECEIPTS_MAX: usize = 1_024;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum EditReceipt {
    Pending,
    Applied(LogIndex),
    Rejected(Rejection),
}

#[derive(Debug, Default)]
pub(crate) struct EditReceipts(VecDeque<(ClientSeq, EditReceipt)>);

impl EditReceipts {
    pub(crate) fn get(&self, key: ClientSeq) -> Option<EditReceipt> {
        self.0
            .iter()
            .find(|(own, _)| *own == key)
            .map(|(_, receipt)| *receipt)
    }

    pub(crate) fn set(&mut self, key: ClientSeq, receipt: EditReceipt) {
        self.0.retain(|(own, _)| *own != key);
        self.0.truncate(RECEIPTS_MAX - 1);
        self.0.push_front((key, receipt));
    }

    pub(super) fn forget_pending(&mut self) {
        self.0
            .retain(|(_, receipt)| *receipt != EditReceipt::Pending);
    }
}
