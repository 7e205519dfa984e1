package roomcode

import (
	"fmt"
	"strings"
	"testing"
)

func TestTypedCodes(t *testing.T) {
	for _, typed := range []string{"K7QF-9XMD", "k7qf9xmd", " k7 Qf - 9x md ", "K-7-Q-F-9-X-M-D"} {
		if code, ok := Parse(typed); code != "K7QF-9XMD" || !ok {
			t.Errorf("%q is %q, %v", typed, code, ok)
		}
	}
	for _, typed := range []string{"", "--------", "K7QF-9XM", "K7QF-9XMDD", "K7QF-9XM0", "K7QF_9XMD", "\u212a7QF-9XMD"} {
		if text, ok := Parse(typed); text != typed || ok {
			t.Errorf("%q is %q, %v", typed, text, ok)
		}
	}
}

func TestCodesUseTheWholeAlphabetEvenly(t *testing.T) {
	const each = 500
	counts := map[[2]int]int{}
	for i := range each * len(alphabet) {
		code := Of(fmt.Append(nil, i))
		if parsed, ok := Parse(code); parsed != code || !ok || strings.ContainsAny(code, "0O1IL5SZBGUAE") {
			t.Fatalf("the code %q", code)
		}
		for at, c := range strings.ReplaceAll(code, "-", "") {
			counts[[2]int{at, int(c)}]++
		}
	}
	for at := range length {
		for _, c := range alphabet {
			if n := counts[[2]int{at, int(c)}]; n < each*3/4 || n > each*5/4 {
				t.Errorf("%c is at position %d of %d codes, want about %d", c, at, n, each)
			}
		}
	}
}
