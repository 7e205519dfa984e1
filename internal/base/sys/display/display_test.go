package display

import "testing"

func TestPrintable(t *testing.T) {
	const want = "né 貝\ufffd[2J\ufffd\ufffd\ufffd"
	if got := Printable("né 貝\x1b[2J\n\u202e\x9b"); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestBytes(t *testing.T) {
	for n, want := range map[float64]string{
		0.4: "0 B", 1023: "1023 B", 1024: "1.0 KiB", 14000: "13.7 KiB", 1 << 20: "1.0 MiB", 3 << 29: "1.5 GiB",
	} {
		if got := Bytes(n); got != want {
			t.Errorf("Bytes(%v) = %q, want %q", n, got, want)
		}
	}
}
