class_name LimpetMessage
extends RefCounted
## A message from a room, or the response to a request.

enum Delivery { RELIABLE, LATEST, EPHEMERAL }

const ExactJson := preload("exact_json.gd")

var delivery := Delivery.RELIABLE
## The key of a latest message.
var key: int
## The HTTP status of a response to [method LimpetClient.fetch].
var status: int
var bytes := PackedByteArray()
## Why a request has failed, or null.
var error: LimpetError

var text: String:
	get:
		return bytes.get_string_from_utf8()

## An instance of the generated class if there is one, and otherwise the parsed JSON. It is null without bytes.
var value: Variant:
	get:
		if value == null and not bytes.is_empty():
			value = ExactJson.parse(text, _read)
		return value

var _read: Callable
