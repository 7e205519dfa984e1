package statesync

import "testing"

func TestNamesInClients(t *testing.T) {
	for name, want := range map[string]string{
		"X": "x", "VX": "vx", "PlayerID": "playerId", "ID": "id", "IDs": "ids", "PlayerIDs": "playerIds",
		"HTTPServer": "httpServer", "Turn": "turn", "LastMove2": "lastMove2", "X1": "x1", "Größe": "größe",
		"URLPathOfThis": "urlPathOfThis", "Éclair": "éclair", "A_B": "a_B",
	} {
		if got := nameInClients(name); got != want {
			t.Errorf("%s is %s, want %s", name, got, want)
		}
	}
}
