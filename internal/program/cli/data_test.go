package cli

import (
	"strings"
	"testing"
)

func TestDataWarnsOfASecondSelection(t *testing.T) {
	for _, args := range [][]string{
		{"restore", "--field", "Gold", "--field", "Items"},
		{"restore", "--where", "state.Gold < 9", "--where", "state.Visits > 0"},
	} {
		var out strings.Builder
		if status := runData(t.Context(), append(args, "--help"), Streams{Out: &out, Err: &out}); status != 0 || !strings.Contains(out.String(), "given twice") {
			t.Errorf("%q: status %d: %s", args, status, &out)
		}
	}
}
