package loss

import (
	"fmt"
	"strings"
	"testing"
)

func TestTally(t *testing.T) {
	var tally Tally
	tally.Add("profile/bob", []string{"State.Gold", "State.Bag"})
	tally.Add("profile/ann", []string{"State.Gold"})
	tally.Add("profile/cat", nil)
	tally.Add("bank/one", []string{"State.Gold"})
	want := `  kind bank: "State.Gold" has data in 1 room, bank/one, and no place in this build
  kind profile: "State.Bag" has data in 1 room, profile/bob, and no place in this build
  kind profile: "State.Gold" has data in 2 rooms, such as profile/ann, and no place in this build`
	if got := tally.String(); got != want || tally.Rooms != 3 {
		t.Errorf("%d rooms:\n%s", tally.Rooms, got)
	}
	for i := range 2 * maxNames {
		tally.Add("zone/one", []string{fmt.Sprint("State.", i)})
	}
	if got := tally.String(); strings.Count(got, "\n") != maxNames || !strings.HasSuffix(got, "and more") {
		t.Errorf("with many names:\n%s", got)
	}
}
