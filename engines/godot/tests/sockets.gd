extends SceneTree
## Plays with real sockets against the scripted gateway of web/test/engines.mjs, and prints what it has seen. The
## arguments are a URL, and a certificate to trust, "-", "quit" to leave and exit at once, or "overflow" for the buffer of a
## web export.


func _initialize() -> void:
	var arguments := OS.get_cmdline_user_args()
	var seen := {}
	var client := LimpetClient.new()
	client.guest = false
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
	var directory := DirAccess.create_temp("limpet")
	var storage := LimpetClient.Guest.new(directory.get_current_dir(), client.urls)
	if arguments[0].ends_with("/fetch"):
		storage.keep("mine")
		client.token = "jwt"
		client.guest = true
		client.guest_directory = directory.get_current_dir()
	var finish := func(why: LimpetError, how: String) -> void:
		if why.text == "no gateway answers" or "another guest" in why.text: # a slow machine gets another try
			return
		if client.guest and why.text == "nothing received from the gateway": # a request has silenced the path
			return
		seen[how] = "%d %s" % [why.code, why.text]
		print(JSON.stringify(seen))
		quit()
	client.disconnected.connect(finish.bind("disconnected"))
	client.closed.connect(finish.bind("closed"))
	root.add_child(client)
	var room := await client.join("echo", "a", {timeout = 120})
	if client.guest:
		await fetch(client, seen)
		storage.token = ""
		seen.merge({left = room.error.code, stored = storage.read() + storage.token})
		client.close()
		return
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


func fetch(client: LimpetClient, seen: Dictionary) -> void:
	seen.redirect = (await client.fetch("/redirect")).status
	seen.large = (await client.fetch("/large")).bytes.size()
	seen.cut = (await client.fetch("/cut")).error.code
	seen.wrong = (await client.redeem_guest_code("wrong")).error.code
	await client.redeem_guest_code((await client.create_guest_code()).value.code)
	seen.echo = (await client.fetch("/echo?a=1", HTTPClient.METHOD_PUT, ["é"])).value
	seen.switches = [(await client.fetch("/switch")).status]
	seen.switches.append((await client.sign_in_with("/switch", "once")).error == null)
	seen.switches.append((await client.fetch("/purchase", HTTPClient.METHOD_POST)).text)
