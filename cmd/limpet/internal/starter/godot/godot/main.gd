extends Node2D

const COLORS: Array[String] = ["ff8a70", "6cc9ff", "a8e66c", "c9a2ff", "5fe3c0", "ff8fc7", "e8cfa0", "e6edf5"] # by seat
const RADIUS: float = LimpetKinds.CONSTANTS["mygame"].radius # from game/game.go
const STATUS_TEXTS: Dictionary[LimpetRoom.Status, String] = {
	LimpetRoom.Status.UNSTABLE: "Weak connection…",
	LimpetRoom.Status.PAUSED: "Waiting for other players…",
}

var room: LimpetRoom
var hint := "Click, or use the arrow keys."
@onready var client: LimpetClient = $LimpetClient


func _ready() -> void:
	client.types = LimpetKinds.new()
	client.disconnected.connect(func(why: LimpetError) -> void: $Status.text = "Connecting… %s" % why.text)
	client.update_available.connect(func(version: String) -> void: hint = "Version %s is available." % version)
	while not room or room.error.code in [LimpetError.Code.GRACE_OVER, LimpetError.Code.ENDED]: # again after a long pause
		room = await client.join("mygame", "one")
		if not room.error:
			await room.left


func _physics_process(_delta: float) -> void:
	queue_redraw()
	var me: LimpetKinds.NetPlayer = room.state.players.at(room.member) if room and room.is_open() else null
	if not me:
		$Status.text = "You cannot play: %s" % room.error if room and room.error else $Status.text
		return
	$Status.text = "Your coins: %d. %s" % [me.coins, STATUS_TEXTS.get(room.status, hint)]
	var keys := Input.get_vector("ui_left", "ui_right", "ui_up", "ui_down")
	if keys or Input.is_mouse_button_pressed(MOUSE_BUTTON_LEFT):
		var to := Vector2(me.x, me.y) + 60 * keys if keys else get_global_mouse_position()
		room.send(LimpetKinds.NetWalk.new(to.x, to.y), "to") # supersedes earlier destinations


func _draw() -> void:
	if not room or room.error:
		return
	var state: LimpetKinds.NetState = room.state # State in game/game.go
	draw_circle(Vector2(state.coin.x, state.coin.y), 0 if state.winner else 15, Color("ffd257"))
	for id: int in state.players.keys():
		var p: LimpetKinds.NetPlayer = room.smooth(state.players.at(id)) # between the room's 20 updates per second
		draw_circle(Vector2(p.x, p.y), RADIUS + 4, Color(Color.WHITE, float(id == room.member)))
		draw_circle(Vector2(p.x, p.y), RADIUS, Color(COLORS[p.seat % COLORS.size()], 1.0 if p.connected else 0.35))
