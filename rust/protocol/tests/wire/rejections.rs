//! Golden bytes of rejections.

use synced_protocol::{
    id::{NodeId, PlayerId, PropertyId},
    message::ServerMessage,
    mutation::{Limit, Rejection},
    network::Resource,
    refusal::TokenFault,
    room::RoomRefusal,
    room_part::RoomFault,
    short_text::{Reason, Role},
};

use crate::golden::{REJECTED, assert_frame, assert_no_tag, rejected};

fn assert_rejection(reason: Rejection, golden: &str) {
    assert_frame(&rejected(reason), &[REJECTED, golden].concat());
}

#[test]
fn each_rejection_reason_matches_golden_bytes() {
    let node = NodeId(0xfc);
    let owner = PlayerId(8);
    let property = PropertyId(0xfc);
    let role = Role::new("vip");
    let reasons = [
        (Rejection::NodeMissing(node), "00 fb fc00"),
        (Rejection::NodeExists(node), "01 fb fc00"),
        (Rejection::NodeDespawned(node), "02 fb fc00"),
        (Rejection::ForeignId(node), "03 fb fc00"),
        (Rejection::WouldCycle(node), "04 fb fc00"),
        (Rejection::NotOwner { node, owner }, "05 fb fc00 08"),
        (Rejection::ServerOnly(node), "06 fb fc00"),
        (Rejection::PlayerMissing(owner), "07 08"),
        (
            Rejection::PropertyMissing { node, property },
            "08 fb fc00 fc",
        ),
        (Rejection::GuardFailed(0xfd), "09 fd"),
        (Rejection::TooLarge(Limit::MutationBytes), "0a 00"),
        (Rejection::TooMany, "0b"),
        (Rejection::AgainstRules(Reason::new("no")), "0c 02 6e6f"),
        (Rejection::RulesFailed, "0d"),
        (
            Rejection::RoleMissing { node, role },
            "0e fb fc00 03 766970",
        ),
        (Rejection::NotDespawnable(node), "0f fb fc00"),
        (Rejection::InvalidBodyValue(node), "10 fb fc00"),
        (Rejection::Locked(node), "11 fb fc00"),
        (Rejection::Exhausted(Resource::AddressWork), "13 00"),
        (Rejection::Exhausted(Resource::AddressMemory), "13 01"),
        (Rejection::Exhausted(Resource::AddressDisk), "13 02"),
        (Rejection::Exhausted(Resource::ServerMemory), "13 03"),
        (Rejection::Exhausted(Resource::ServerDisk), "13 04"),
        (Rejection::Exhausted(Resource::AddressRecords), "13 05"),
        (Rejection::Exhausted(Resource::AddressNewRecords), "13 06"),
        (Rejection::NotANumber(node), "14 fb fc00"),
        (Rejection::OutOfBounds(node), "15 fb fc00"),
        (Rejection::RoundEnded(node), "16 fb fc00"),
        (Rejection::SocketFull(node), "17 fb fc00"),
        (Rejection::OutOfReach(node), "18 fb fc00"),
        (
            Rejection::Conflict {
                node,
                property: PropertyId(3),
                is_number: true,
            },
            "19 fb fc00 03 01",
        ),
    ];
    for (reason, golden) in reasons {
        assert_rejection(reason, golden);
    }
    assert_no_tag::<ServerMessage>(&[REJECTED, "13 07"].concat());
    assert_no_tag::<ServerMessage>(&[REJECTED, "1a"].concat());
}

#[test]
fn each_limit_matches_golden_bytes() {
    let limits = [
        (Limit::MutationBytes, "0a 00"),
        (Limit::ValueBytes, "0a 01"),
        (Limit::ValueDepth, "0a 02"),
        (Limit::Properties, "0a 03"),
        (Limit::NameBytes, "0a 04"),
        (Limit::Steps, "0a 05"),
        (Limit::Arguments, "0a 06"),
        (Limit::NodeBytes, "0a 07"),
        (Limit::WorldBytes, "0a 08"),
        (Limit::Nodes, "0a 09"),
        (Limit::TreeDepth, "0a 0a"),
        (Limit::TouchedNodes, "0a 0b"),
        (Limit::Numbers, "0a 0c"),
        (Limit::Roles, "0a 0d"),
        (Limit::Share, "0a 0e"),
        (Limit::ListedPlayers, "0a 0f"),
        (Limit::Spawns, "0a 10"),
        (Limit::PlayerData, "0a 11"),
        (Limit::BeforeUpgrade, "0a 12"),
    ];
    for (limit, golden) in limits {
        assert_rejection(Rejection::TooLarge(limit), golden);
    }
    assert_no_tag::<ServerMessage>(&[REJECTED, "0a 13"].concat());
}

#[test]
fn each_room_fault_matches_golden_bytes() {
    let faults = [
        (RoomFault::TooManyRooms, "12 00"),
        (RoomFault::Unknown, "12 01"),
        (RoomFault::SameRoom, "12 02"),
        (RoomFault::Refused(RoomRefusal::WrongPassword), "12 03 02"),
        (RoomFault::Token(TokenFault::Expired), "12 04 01"),
        (RoomFault::Banned, "12 05"),
        (RoomFault::OtherVersion, "12 06"),
        (RoomFault::Full, "12 07"),
        (RoomFault::Unavailable, "12 08"),
        (RoomFault::Conflict, "12 09"),
        (RoomFault::PathMissing(0xfc), "12 0a fc"),
        (RoomFault::PropertyMissing(1), "12 0b 01"),
        (RoomFault::NotANumber(1), "12 0c 01"),
        (RoomFault::RequirementFailed(1), "12 0d 01"),
        (RoomFault::NotTransferable(1), "12 0e 01"),
        (RoomFault::CannotSpawn(1), "12 0f 01"),
        (RoomFault::NoIdentity, "12 10"),
    ];
    for (fault, golden) in faults {
        assert_rejection(Rejection::Room(fault), golden);
    }
    assert_no_tag::<ServerMessage>(&[REJECTED, "12 11"].concat());
}
