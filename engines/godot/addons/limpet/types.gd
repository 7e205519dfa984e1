class_name LimpetTypes
extends RefCounted
## The types of a game's kinds of rooms. [code]limpet types --lang gdscript[/code] generates a subclass.

const _ExactJson := preload("exact_json.gd")


## Returns an empty shared state of a kind.
func new_state(_kind: String) -> LimpetStruct:
	return LimpetStruct.new()


## Converts a parsed message of a kind to its class. It returns other messages unchanged.
func read_message(_kind: String, json: Variant) -> Variant:
	return json


# Generated code converts parsed JSON with the functions below. A value of another type gives the default.


static func field(json: Variant, name: String) -> Variant:
	return json.get(name) if json is Dictionary else null


static func to_bool(json: Variant) -> bool:
	return json is bool and json


static func to_float(json: Variant) -> float:
	if json is _ExactJson.Unsigned:
		return json.rounded
	return json if json is float or json is int else 0.0


static func to_int(json: Variant) -> int:
	if json is _ExactJson.Unsigned:
		return json.bits
	if json is String and json.length() >= 19 and json.is_valid_int(): # a uint64 that was parsed without its class
		return _ExactJson.bits_of(json)
	return json if json is int else int(to_float(json))


static func to_text(json: Variant) -> String:
	return json if json is String else ""


static func to_array(json: Variant, item: Callable, into: Array = []) -> Array:
	into.assign(json.map(item) if json is Array else [])
	return into


static func to_dictionary(json: Variant, item: Callable) -> Dictionary:
	var all := {}
	for name: String in json if json is Dictionary else {}:
		all[name] = item.call(json[name])
	return all
