//! Validates values against the protocol's limits before sending. The server would close the
//! connection on a violation.

use synced_protocol::{
    limits::{
        MAX_MUTATION_MEMORY_BYTES, MAX_TRANSACTION_ROOMS, MAX_VALUE_BYTES, MAX_VALUE_DEPTH,
        MAX_VALUE_MEMORY_BYTES,
    },
    mutation::{Limit, Mutation, Rejection, Transaction},
    room_part::RoomFault,
    value::Value,
};

/// Checks all values of a transaction, its number of rooms, and its memory.
pub(crate) fn check_transaction(transaction: &Transaction) -> Result<(), Rejection> {
    let mut values = transaction.steps.iter().flat_map(Mutation::values);
    values.try_for_each(check_value)?;
    // Only the server knows whether one of the parts names the player's own room.
    let is_part = |step: &&Mutation| matches!(step, Mutation::InRoom(_));
    if transaction.steps.iter().filter(is_part).count() > MAX_TRANSACTION_ROOMS {
        return Err(Rejection::Room(RoomFault::TooManyRooms));
    }
    if transaction.memory_bytes() > MAX_MUTATION_MEMORY_BYTES {
        return Err(Rejection::TooLarge(Limit::MutationBytes));
    }
    Ok(())
}

/// Checks one value.
pub(crate) fn check_value(value: &Value) -> Result<(), Rejection> {
    if value.depth() > MAX_VALUE_DEPTH {
        return Err(Rejection::TooLarge(Limit::ValueDepth));
    }
    if value.encoded_len() > MAX_VALUE_BYTES || value.memory_bytes() > MAX_VALUE_MEMORY_BYTES {
        return Err(Rejection::TooLarge(Limit::ValueBytes));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of_bytes(count: usize) -> Value {
        const KIND_AND_COUNT: usize = 1 + 3;
        Value::PackedByteArray(vec![0; count - KIND_AND_COUNT])
    }

    #[test]
    fn a_value_at_the_limit_passes_and_one_byte_more_does_not() {
        assert_eq!(of_bytes(MAX_VALUE_BYTES).encoded_len(), MAX_VALUE_BYTES);
        assert_eq!(check_value(&of_bytes(MAX_VALUE_BYTES)), Ok(()));
        let refused = Err(Rejection::TooLarge(Limit::ValueBytes));
        assert_eq!(check_value(&of_bytes(MAX_VALUE_BYTES + 1)), refused);
    }

    #[test]
    fn a_huge_value_is_rejected_without_being_encoded() {
        let refused = Err(Rejection::TooLarge(Limit::ValueBytes));
        assert_eq!(
            check_value(&Value::PackedByteArray(vec![0; 1 << 22])),
            refused
        );
    }

    #[test]
    fn many_small_items_are_limited_by_their_memory_use() {
        let nulls = |count| Value::Array(vec![Value::Nil; count]);
        assert_eq!(check_value(&nulls(48_000)), Ok(()));
        assert!(nulls(56_000).encoded_len() < MAX_VALUE_BYTES);
        let refused = Err(Rejection::TooLarge(Limit::ValueBytes));
        assert_eq!(check_value(&nulls(56_000)), refused);
        let three = Mutation::SetProperties {
            node: synced_protocol::id::NodeId(1),
            properties: vec![(synced_protocol::id::PropertyId(0), nulls(48_000)); 3],
        };
        let refused = Err(Rejection::TooLarge(Limit::MutationBytes));
        assert_eq!(check_transaction(&three.into()), refused);
    }
}
