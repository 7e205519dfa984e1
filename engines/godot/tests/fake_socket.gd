extends RefCounted
## A socket whose other end is a test.

var opened := false
var closed := false
var ended: LimpetError
var inbox: Array[PackedByteArray] = []
var report: Callable


func _init(p_report: Callable) -> void:
	report = p_report
	report.call({socket = "connect"})


func receive() -> Array[PackedByteArray]:
	var all := inbox
	inbox = []
	return all


func send(message: PackedByteArray) -> void:
	report.call({sent = message.hex_encode()})


func buffered() -> int:
	return 0


func close() -> void:
	closed = true
	if opened:
		report.call({socket = "disconnect"})
	elif not ended:
		report.call({socket = "cancel"})
