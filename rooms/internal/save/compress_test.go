package save

import "testing"

func TestCompressionIsTriedAgainWhenTheStateGrows(t *testing.T) {
	var c compression
	c.tried(3000, 2900, false)
	if !c.skip(4000, 1<<20) || c.skip(40_000, 1<<20) {
		t.Error("want a similar state skipped, and a much larger one compressed")
	}
}

func TestRoomThatIsSavedOftenIsCompressedForLess(t *testing.T) {
	for _, often := range []bool{false, true} {
		var c compression
		c.tried(5000, 3000, often)
		if c.skip(5000, 1<<20) == often {
			t.Errorf("saved often: %t; skips compression: %t", often, c.skipped)
		}
	}
}
