extends Node
## Sends forged multicast DNS announcements, ten times per second.

const SERVICE := "_synced._udp.local"
## The longest lifetime that a record can claim.
const FOREVER := 0x7fffffff

var _socket := PacketPeerUDP.new()
var _packets: Array[PackedByteArray] = []


func _ready() -> void:
	_socket.bind(5353, "0.0.0.0")
	_socket.set_dest_address("224.0.0.251", 5353)
	var timer := Timer.new()
	timer.timeout.connect(func() -> void: _packets.map(_socket.put_packet))
	add_child(timer)
	timer.start(0.1)


## Adds a game with a certificate of its own, unless [param texts] has the key "sha256".
func announce(address: String, texts: Dictionary, port := 4870) -> void:
	var label := "forged%d" % _packets.size()
	var instance := label + "." + SERVICE
	var text := PackedByteArray()
	var all := texts.merged({sha256 = label.sha256_text()})
	for key: String in all:
		text += _counted("%s=%s" % [key, all[key]])
	var packet := PackedByteArray([0, 0, 0x84, 0, 0, 0, 0, 4, 0, 0, 0, 0])
	packet += _record(SERVICE, 12, _name(instance))
	packet += _record(instance, 33, PackedByteArray([0, 0, 0, 0, port >> 8, port & 255]) + _name(label + ".local"))
	packet += _record(instance, 16, text)
	packet += _record(label + ".local", 1, PackedByteArray(Array(address.split(".")).map(str_to_var)))
	_packets.append(packet)


## Adds copies of the last announcement that are cut short or have a wrong byte in a name.
func damage() -> void:
	var whole := _packets[-1]
	for length: int in [5, 13, 40, whole.size() - 2]:
		_packets.append(whole.slice(0, length))
	var endless := whole.duplicate()
	endless.encode_u16(12, 0x0cc0)  # A name that points to itself.
	_packets.append(endless)


func _record(owner_name: String, type: int, data: PackedByteArray) -> PackedByteArray:
	var record := StreamPeerBuffer.new()
	record.big_endian = true
	record.put_data(_name(owner_name))
	record.put_u16(type)
	record.put_u16(1)
	record.put_u32(FOREVER)
	record.put_u16(data.size())
	record.put_data(data)
	return record.data_array


func _name(dotted: String) -> PackedByteArray:
	var bytes := PackedByteArray()
	for label in dotted.split("."):
		bytes += _counted(label)
	return bytes + PackedByteArray([0])


func _counted(text: String) -> PackedByteArray:
	var bytes := text.to_utf8_buffer()
	return PackedByteArray([bytes.size()]) + bytes
