package cli

// Join returns the command that joins a room from a shell.
func Join() Command {
	return Command{Name: "join", About: "join a room: send lines as inputs, print events as JSON", Run: runJoin}
}

// Rooms returns the command that lists open rooms.
func Rooms() Command {
	return Command{Name: "rooms", About: "list the open rooms of a kind, as a lobby does", Run: runRooms}
}

// Operations returns the commands that operate a cluster. Two of them, replay and rehearse, need a game's code: offline
// completes their rows. If it is nil, they are left to the program's main function.
func Operations(offline func(Command) Command) []Group {
	if offline == nil {
		offline = func(c Command) Command { return c }
	}
	row := func(name, about string, run RunFunc) Command { return Command{Name: name, About: about, Run: run} }
	return []Group{
		{"Inspect a cluster", []Command{
			row("ps", "show cluster health, gateways, hosts and rooms", runPs),
			row("room", "show where a room is and why, and its members", runRoom),
			row("player", "find a player, with connections, rooms and events", runPlayer),
			row("history", "show recent cluster events", runHistory),
			row("query", "query all live rooms", runQuery),
			row("test-alert", "send a test message to the webhook for alerts", runTestAlert),
			row("context", "save clusters by name, and switch between them", runContext),
		}},
		{"Manage players", []Command{
			row("kick", "remove a player from one room or all rooms", runKick),
			row("ban", "ban a user", runBan),
			row("unban", "lift a ban", runUnban),
			row("bans", "list banned users", runBans),
			row("sign-out", "sign a user out on all devices", runSignOut),
			row("notice", "broadcast a message to players", runNotice),
			row("maintenance", "reject new players while running games finish", runMaintenance),
		}},
		{"Manage rooms", []Command{
			row("move", "migrate a live room to another host", runMove),
			row("failed", "list, retry or discard a room's failed calls", runFailed),
			row("stop", "stop a room that runs without members", runStop),
			row("close", "end a room", runClose),
			row("data", "find, export, repair or delete players' data", runData),
			row("saved", "list, inspect or remove stored rooms", runSaved),
			row("set-aside", "archive the state of a broken room", runSetAside),
			row("put-back", "unarchive a room", runPutBack),
			row("accept-loss", "give up what the store has lost, if no backup has it", runAcceptLoss),
			offline(Command{Name: "replay", About: "replay a room's journal, event by event", Raw: true}),
		}},
		{"Manage the store", []Command{
			{Name: "backup", About: "back up the rooms, secrets and settings now", Run: runBackup, Operand: Dirs},
		}},
		{"Deploy and upgrade", []Command{
			row("drain", "migrate all rooms off a host", runDrain),
			row("rebalance", "rebalance rooms across hosts", runRebalance),
			row("restart", "restart a node in place, keeping players connected", runRestart),
			offline(Command{Name: "rehearse", About: "check that a build can load all stored rooms", Raw: true}),
			row("rollout", "deploy a build while people play, or undo that", runRollout),
			row("ready", "check that a node takes new work, for probes", runReady),
			row("keys", "list or rotate the cluster secret", runKeys),
			row("certs", "create TLS certificates", runCerts),
		}},
	}
}
