package query

import (
	"strconv"
	"strings"
)

// Room is a snapshot of one live room, as its host last observed it.
type Room struct {
	Room, Kind, Name, Host, Build string

	Labels  map[string]string // must not be modified
	Numbers []Number          // reported by the room's code
	Open    bool              // accepts new members
	Lasting bool              // runs without members

	Members, Max, Connected int

	Epoch    uint64
	Age      float64 // of this instance, in seconds
	Unsaved  float64 // seconds since the oldest change that is not durable
	Saves    uint64
	Inputs   uint64  // handled by this instance
	Ticks    uint64  // run by this instance
	Skipped  uint64  // ticks skipped
	Lateness float64 // worst lag of its clock in the last few seconds, in ms
	Waiting  int     // events in its mailbox
	Tasks    int     // pending

	// As in api.Cost.
	CPU, Code float64 // percent of one core
	Tick, Lag float64 // ms
	State     int64   // bytes
	Sent      float64 // bytes per second

	Outbox   int     // messages to other rooms that have no outcome yet
	Deferred int     // postponed responses
	Stalled  float64 // seconds for which its messages to some room have made no progress
	Stall    string  // that room, and why

	Users Users // of its members
}

// Users is the set of users in a room.
type Users interface {
	// HasUser reports whether match accepts any of the users.
	HasUser(match func(user string) bool) bool
}

// Number is a named value that a room's code reports.
type Number struct {
	Name  string
	Value float64
}

// column is an attribute of a room: a string or a number.
type column struct {
	name    string
	seconds bool // a duration, so conditions may use values like 5m
	text    func(*Room) string
	number  func(*Room) (v float64, ok bool)
	users   bool // multi-valued, so usable only in conditions
}

func always(f func(*Room) float64) func(*Room) (float64, bool) {
	return func(r *Room) (float64, bool) { return f(r), true }
}

var columns = []column{
	{name: "room", text: func(r *Room) string { return r.Room }},
	{name: "kind", text: func(r *Room) string { return r.Kind }},
	{name: "name", text: func(r *Room) string { return r.Name }},
	{name: "host", text: func(r *Room) string { return r.Host }},
	{name: "build", text: func(r *Room) string { return r.Build }},
	{name: "open", text: func(r *Room) string { return strconv.FormatBool(r.Open) }},
	{name: "lasting", text: func(r *Room) string { return strconv.FormatBool(r.Lasting) }},
	{name: "user", users: true},
	{name: "members", number: always(func(r *Room) float64 { return float64(r.Members) })},
	{name: "max", number: always(func(r *Room) float64 { return float64(r.Max) })},
	{name: "connected", number: always(func(r *Room) float64 { return float64(r.Connected) })},
	{name: "epoch", number: always(func(r *Room) float64 { return float64(r.Epoch) })},
	{name: "age", seconds: true, number: always(func(r *Room) float64 { return r.Age })},
	{name: "unsaved", seconds: true, number: always(func(r *Room) float64 { return r.Unsaved })},
	{name: "saves", number: always(func(r *Room) float64 { return float64(r.Saves) })},
	{name: "inputs", number: always(func(r *Room) float64 { return float64(r.Inputs) })},
	{name: "ticks", number: always(func(r *Room) float64 { return float64(r.Ticks) })},
	{name: "skipped", number: always(func(r *Room) float64 { return float64(r.Skipped) })},
	{name: "lateness", number: always(func(r *Room) float64 { return r.Lateness })},
	{name: "cpu", number: always(func(r *Room) float64 { return r.CPU })},
	{name: "code", number: always(func(r *Room) float64 { return r.Code })},
	{name: "tick", number: always(func(r *Room) float64 { return r.Tick })},
	{name: "lag", number: always(func(r *Room) float64 { return r.Lag })},
	{name: "state", number: always(func(r *Room) float64 { return float64(r.State) })},
	{name: "sent", number: always(func(r *Room) float64 { return r.Sent })},
	{name: "waiting", number: always(func(r *Room) float64 { return float64(r.Waiting) })},
	{name: "tasks", number: always(func(r *Room) float64 { return float64(r.Tasks) })},
	{name: "outbox", number: always(func(r *Room) float64 { return float64(r.Outbox) })},
	{name: "deferred", number: always(func(r *Room) float64 { return float64(r.Deferred) })},
	{name: "stalled", seconds: true, number: always(func(r *Room) float64 { return r.Stalled })},
	{name: "stall", text: func(r *Room) string { return r.Stall }},
}

// Columns returns the names of the built-in columns, without label.NAME and num.NAME.
func Columns() []string {
	names := make([]string, len(columns))
	for i, c := range columns {
		names[i] = c.name
	}
	return names
}

// findColumn returns the named column, or nil.
func findColumn(name string) *column {
	if label, ok := strings.CutPrefix(name, "label."); ok && label != "" {
		return &column{name: name, text: func(r *Room) string { return r.Labels[label] }}
	}
	if number, ok := strings.CutPrefix(name, "num."); ok && number != "" {
		return &column{name: name, number: func(r *Room) (float64, bool) {
			for _, n := range r.Numbers {
				if n.Name == number {
					return n.Value, true
				}
			}
			return 0, false
		}}
	}
	for i := range columns {
		if columns[i].name == name {
			return &columns[i]
		}
	}
	return nil
}
