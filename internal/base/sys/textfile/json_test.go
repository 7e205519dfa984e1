package textfile

import "testing"

func TestIsUnicodeJSON(t *testing.T) {
	for raw, want := range map[string]bool{
		`"Zoë"`: true, `"\ud83d\uDE00"`: true, `"\\ud83d"`: true, `"\ufffd \ud7ff"`: true, "\"\ufffd\"": true,
		"\"Zo\xeb\"": false, `"\ud83d"`: false, `"\uDE00\ud83d"`: false, `"\\\ud83dx"`: false,
	} {
		if got := IsUnicodeJSON([]byte(raw)); got != want {
			t.Errorf("%q: %t, want %t", raw, got, want)
		}
	}
}
