class_name RelayedPeer
extends MultiplayerPeerExtension
## A peer like those of the stores: the host and its guests all connect to a public relay. A datagram
## starts with the ids of its sender and its receiver.

## The limit of Epic's relays.
const PACKET_BYTES_MAX := 1170

var _udp := PacketPeerUDP.new()
var _id: int
var _target := 0
var _status := CONNECTION_CONNECTING
var _received: Array[PackedByteArray] = []


class Relay extends Node:
	var _udp := PacketPeerUDP.new()
	var _addresses: Dictionary[int, Array] = {}

	func _init(port: int) -> void:
		_udp.bind(port, "0.0.0.0", 1 << 20)

	func _process(_delta: float) -> void:
		while _udp.get_available_packet_count() > 0:
			var datagram := _udp.get_packet()
			_addresses[datagram.decode_s32(0)] = [_udp.get_packet_ip(), _udp.get_packet_port()]
			if datagram.decode_s32(4) in _addresses:
				_udp.set_dest_address.callv(_addresses[datagram.decode_s32(4)])
				_udp.put_packet(datagram)


func _init(relay: String, port: int, id: int) -> void:
	_id = id
	_udp.bind(0, "0.0.0.0", 1 << 20)
	_udp.connect_to_host(relay, port)


func _poll() -> void:
	# A datagram to itself registers the peer, and keeps its router open.
	_udp.put_packet(PackedInt32Array([_id, _id]).to_byte_array())
	while _udp.get_available_packet_count() > 0:
		var datagram := _udp.get_packet()
		_status = CONNECTION_CONNECTED
		if datagram.decode_s32(0) != _id:
			_received.append(datagram)


func _put_packet_script(packet: PackedByteArray) -> Error:
	assert(packet.size() <= PACKET_BYTES_MAX)
	return _udp.put_packet(PackedInt32Array([_id, _target]).to_byte_array() + packet)


func _get_packet_script() -> PackedByteArray:
	return _received.pop_front().slice(8)


func _get_packet_peer() -> int:
	return _received[0].decode_s32(0)


func _get_available_packet_count() -> int:
	return _received.size()


func _set_target_peer(id: int) -> void:
	_target = id


func _set_transfer_mode(mode: TransferMode) -> void:
	assert(mode == TRANSFER_MODE_UNRELIABLE)


func _get_unique_id() -> int:
	return _id


func _get_connection_status() -> ConnectionStatus:
	return _status


func _close() -> void:
	_udp.close()
	_status = CONNECTION_DISCONNECTED
