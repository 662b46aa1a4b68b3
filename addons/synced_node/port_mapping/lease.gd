extends RefCounted
## One port mapping on the router. The methods block, for seconds if the router is slow.

## How long each query of a search waits for an answer.
const SEARCH_MSEC := 1000
## The query of SSDP that every router with UPnP answers, and how often it is sent.
const QUERY := ("M-SEARCH * HTTP/1.1\r\nHOST: 239.255.255.250:1900\r\nMAN: \"ssdp:discover\"\r\nMX: 1\r\n"
		+ "ST: urn:schemas-upnp-org:device:InternetGatewayDevice:1\r\n\r\n")
const QUERIES := 3
const POLL_MSEC := 10
## The number of public ports to try, because another machine in the home may have the first.
const PORTS_MAX := 4
## The networks that the internet cannot reach, as pairs of an address and a prefix length. The third
## is that of carrier-grade NAT (RFC 6598).
const PRIVATE: Array[Array] = [
	["0.0.0.0", 8], ["10.0.0.0", 8], ["100.64.0.0", 10], ["127.0.0.0", 8], ["169.254.0.0", 16],
	["172.16.0.0", 12], ["192.0.0.0", 24], ["192.168.0.0", 16], ["198.18.0.0", 15], ["224.0.0.0", 3],
]

## The session's invite URL on the local network.
var local_url: String
## The invite URL with the router's address. Empty unless the last [method acquire] succeeded.
var public_url := ""

var _router: UPNPDevice
## The forwarded port of the router, or 0.
var _public_port := 0
var _is_canceled := false


func _init(url: String) -> void:
	local_url = url


## Creates or renews the mapping. Returns a code of [signal SyncedPortMapping.failed], or an empty
## string.
func acquire(seconds: int) -> String:
	# A router that has restarted may answer at another URL, so search again after a failure.
	var fault := "" if public_url else _find_router()
	public_url = ""
	if _is_canceled:
		return "canceled"
	if fault:
		return fault
	var address := _router.query_external_address()
	if not _is_public(address):
		return "no_public_address"
	if not _map(seconds):
		return "refused"
	public_url = "synced://%s:%d#%s" % [address, _public_port, local_url.get_slice("#", 1)]
	return ""


## Makes [method acquire] return [code]"canceled"[/code] as soon as it can. Call it from another thread.
func cancel() -> void:
	_is_canceled = true


## Removes the mapping, if there is one.
func release() -> void:
	if _public_port:
		_router.delete_port_mapping(_public_port, "UDP")
	_public_port = 0


## Godot's own search cannot be interrupted, and takes four seconds if there is no router.
func _is_router_answering() -> bool:
	var socket := PacketPeerUDP.new()
	# The address selects the network interface.
	if socket.bind(0, local_url.get_slice("/", 2).get_slice(":", 0)) != OK:
		return true
	socket.set_dest_address("239.255.255.250", 1900)
	for query in QUERIES:
		socket.put_packet(QUERY.to_ascii_buffer())
		var deadline := Time.get_ticks_msec() + SEARCH_MSEC
		while Time.get_ticks_msec() < deadline:
			OS.delay_msec(POLL_MSEC)
			if _is_canceled or socket.get_available_packet_count() > 0:
				return not _is_canceled
	return false


func _find_router() -> String:
	if not _is_router_answering():
		return "no_router"
	var search := UPNP.new()
	search.discover(SEARCH_MSEC)
	var fault := "no_router"
	for index in search.get_device_count():
		var device := search.get_device(index)
		if device.is_valid_gateway():
			_router = device
			return ""
		# Godot reports a router with a private address, or without one, as either of these.
		if device.igd_status in [UPNPDevice.IGD_STATUS_DISCONNECTED, UPNPDevice.IGD_STATUS_UNKNOWN_DEVICE]:
			fault = "no_public_address"
	return fault


func _map(seconds: int) -> bool:
	var local_port := local_url.get_slice("#", 0).get_slice(":", 2).to_int()
	var port := _public_port if _public_port else local_port
	for attempt in PORTS_MAX:
		var result := _router.add_port_mapping(port, local_port, "SyncedNode", "UDP", seconds)
		if result == UPNP.UPNP_RESULT_ONLY_PERMANENT_LEASE_SUPPORTED:
			result = _router.add_port_mapping(port, local_port, "SyncedNode", "UDP", 0)
		if result == UPNP.UPNP_RESULT_SUCCESS:
			_public_port = port
			return true
		if result != UPNP.UPNP_RESULT_CONFLICT_WITH_OTHER_MAPPING:
			break
		# The port is someone else's, so it must not be released.
		_public_port = 0
		port = 1024 + (port - 1023) % 64512
	return false


static func _is_public(address: String) -> bool:
	if not address.is_valid_ip_address() or ":" in address:
		return false
	for network in PRIVATE:
		if (_bits(address) ^ _bits(network[0])) >> (32 - network[1]) == 0:
			return false
	return true


static func _bits(address: String) -> int:
	var bits := 0
	for part in address.split("."):
		bits = bits << 8 | part.to_int()
	return bits
