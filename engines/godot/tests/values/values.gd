extends SceneTree
## This client's part in TestValuesArriveAsSent of test/integration: it prints the values that it gets, and sends them back.

const FIELDS := "flag small safe odd round least most seed maybe party ranks hand pair ratio riches name gold blob wait at"


func _initialize() -> void:
	var client := LimpetClient.new()
	var storage := DirAccess.create_temp("limpet")
	client.urls = OS.get_cmdline_user_args()
	client.guest_directory = storage.get_current_dir()
	client.types = LimpetKinds.new()
	root.add_child(client)
	var first := await client.join("sample", "first")
	first.message.connect(func(m: LimpetMessage) -> void: print_values("message", m.value.values))
	var values: LimpetKinds.NetValuesJSON = (await first.request(LimpetKinds.NetGet.new())).value
	print_values("state", first.state.values)
	print_values("response", values)

	var second := await client.join("sample", "second", {data = LimpetKinds.NetHello.new(values)})
	second.send(LimpetKinds.NetPut.new(values))
	var echoed := await client.fetch("/echo/second", HTTPClient.METHOD_POST, {type = "Echo", values = values})
	print_values("http", LimpetKinds.NetValuesJSON.from_json(echoed.value))
	print((await second.request(LimpetKinds.NetReport.new(values))).value)
	quit()


func print_values(way: String, values: Object) -> void:
	for field in FIELDS.split(" "):
		print(way, " ", field, " ", describe(field, values.get(field)))


func describe(field: String, x: Variant) -> String:
	match field:
		"most":
			return String.num_uint64(x)
		"riches":
			return "%.0f" % x
		"ranks":
			return "map[%d:%d]" % [int(x.keys()[0]), x.values()[0]]
	if x is LimpetRows:
		x = x.values()
	return "[%s]" % " ".join(Array(x).map(str)) if x is Array or x is PackedByteArray else str(x)
