extends SceneTree
## Plays with real sockets against the scripted gateway of web/test/engines.mjs, and prints what it has seen. The
## arguments are a URL, and a certificate to trust, "-", "quit" to leave and exit at once, or "overflow" for the buffer of a
## web export.


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	var seen := {}
	var client := LimpetClient.new()
	client.urls = [arguments[0]]
	if arguments[1] == "overflow":
		client._open_socket = func(url: String) -> RefCounted:
			var socket := LimpetClient.Socket.new(url, null, 8)
			socket.drops_when_full = true
			return socket
	elif not arguments[1] in ["-", "quit"]:
		var certificate := X509Certificate.new()
		certificate.load(arguments[1])
		client.tls_options = TLSOptions.client(certificate)
	var finish := func(why: LimpetError, how: String) -> void:
		if why.text == "no gateway answers": # a slow machine gets another try
			return
		seen[how] = "%d %s" % [why.code, why.text]
		print(JSON.stringify(seen))
		quit()
	client.disconnected.connect(finish.bind("disconnected"))
	client.closed.connect(finish.bind("closed"))
	root.add_child(client)
	var room := await client.join("echo", "a", {timeout = 120})
	if arguments[1] == "quit":
		room.leave()
		OS.kill(OS.get_process_id())
	room.message.connect(func(m: LimpetMessage) -> void:
		seen.bytes = seen.get("bytes", 0) + m.bytes.size()
		if seen.bytes == 100 << 16:
			room.send("done"))
	room.send('{"ready":"é"}')
	room.send(PackedByteArray([0, 255]))
	for i in 50:
		room.send("x".repeat(16_000))
