package textfile

import "testing"

func TestFindJSON(t *testing.T) {
	const value = `{"build":"v1","data":{"build":{}}}` + "\n"
	for output, want := range map[string]string{
		value:                          value,
		"starting\n" + value:           value,
		"loading..." + value + "bye\n": value,
		`{"build":"a log line"}` + "\n" + value + `{"msg":"x","at":{"build":1}}`: value,
		"usage: game\n": "usage: game\n",
	} {
		if got := FindJSON([]byte(output), `{"build":`); string(got) != want {
			t.Errorf("in %q: got %q", output, got)
		}
	}
}
