extends SceneTree
## Two guests of the world template, who whisper numbers to each other while web/test/engines.mjs kills nodes or
## silences paths. The arguments are a file whose existence ends the game, and the gateways.


class Player:
	var client := LimpetClient.new()
	var storage := DirAccess.create_temp("limpet")
	var profile: LimpetRoom
	var zone: LimpetRoom
	var counts := {sent = 0, answered = 0, heard = 0, transfers = 0, drops = 0, doubts = 0, faults = []}

	func join(urls: PackedStringArray) -> void:
		client.urls = urls
		client.guest_directory = storage.get_current_dir()
		client.types = LimpetKinds.new()
		await client.join("profile", "", {timeout = 120})
		var guest := client.user
		var done := [(await client.sign_in_with("/platform", guest)).value.done]
		await client.sign_out()
		for switch_user: bool in [false, true]:
			done.append((await client.sign_in_with("/platform", guest, switch_user)).value.done)
		await client.remove_login("platform")
		done.append((await client.sign_in_with("/platform", guest + "-other")).error == null) # only without a login there
		profile = await client.join("profile", "", {timeout = 120})
		zone = await client.join("harbor", "", {timeout = 120})
		if done != [true, false, true, true] or client.user != guest:
			counts.faults.append("sign-ins: %s, as %s" % [done, client.user])
		client.disconnected.connect(func(_why: LimpetError) -> void: counts.drops += 1)
		for room: LimpetRoom in [profile, zone]:
			room.left.connect(func(why: LimpetError) -> void: counts.faults.append(str(why)))
		zone.transferred.connect(func(_from: String) -> void: counts.transfers += 1)
		profile.status_changed.connect(func(status: int) -> void: counts.doubts += int(status == LimpetRoom.Status.UNSTABLE))
		profile.resumed.connect(func() -> void: print("resumed ", client.user))
		profile.changed.connect(listen)

	func listen() -> void:
		var numbers := []
		for line: LimpetKinds.NetLine in profile.state.log.values():
			if line.from:
				numbers.append(int(line.text))
		var last: int = numbers[-1] if numbers else 0
		if last < counts.heard or last - numbers.size() > counts.heard or numbers != range(last + 1 - numbers.size(), last + 1):
			counts.faults.append("heard %s after %d" % [numbers, counts.heard])
		counts.heard = last

	func step(other: Player, tick: int) -> void:
		var me: LimpetKinds.NetWalker = zone.smooth(zone.state.walkers.at(zone.member))
		if me:
			zone.send(LimpetKinds.NetWalk.new(me.y, LimpetKinds.CONSTANTS.harbor.size - me.x), "to")
		if tick % 20 == 0:
			zone.send(LimpetKinds.NetTravel.new())
		if counts.sent - mini(other.counts.heard, counts.answered) < 4: # the log keeps only 20 lines
			counts.sent += 1
			var response := await profile.request(LimpetKinds.NetWhisper.new(other.client.user, str(counts.sent)))
			counts.answered += 1
			if response.error:
				counts.faults.append(str(response.error))

	func is_settled(other: Player) -> bool:
		return counts.answered == counts.sent and other.counts.heard == counts.sent


func _initialize() -> void:
	Engine.max_fps = 30
	var arguments := OS.get_cmdline_user_args()
	var a := Player.new()
	var b := Player.new()
	for player: Player in [a, b]:
		root.add_child(player.client)
		await player.join(arguments.slice(1))
	print("playing")
	var tick := 0
	while not FileAccess.file_exists(arguments[0]):
		tick += 1
		a.step(b, tick)
		b.step(a, tick)
		await create_timer(0.1).timeout
	var end := Time.get_ticks_msec() + 60_000
	while not (a.is_settled(b) and b.is_settled(a)) and Time.get_ticks_msec() < end:
		await process_frame
	print(JSON.stringify([a.counts, b.counts]))
	quit()
