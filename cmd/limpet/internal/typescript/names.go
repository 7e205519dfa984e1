package typescript

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/limpet-games/limpet/internal/base/state/schema"
)

// taken are the names that the generated file reserves.
var taken = []string{"Map", "Record", "Uint8Array", "LimpetKinds"}

// namesOf names each struct after its Go type, with the suffix JSON if the type also occurs in shared state. A name
// that collides gets the package name as a prefix and, if necessary, a number as a suffix.
func namesOf(structs map[string]*schema.Struct) map[string]string {
	shared := map[[2]string]bool{}
	for _, s := range structs {
		shared[[2]string{s.Package, s.Name}] = shared[[2]string{s.Package, s.Name}] || !s.JSON
	}
	plainName := func(s *schema.Struct) string {
		if s.JSON && shared[[2]string{s.Package, s.Name}] {
			return nameInGo(s) + "JSON"
		}
		return nameInGo(s)
	}
	nameWithPackage := func(s *schema.Struct) string {
		return capital(strings.Map(inName, path.Base(s.Package))) + plainName(s)
	}
	names, used := map[string]string{}, map[string]bool{}
	for _, name := range taken {
		used[name] = true
	}
	ids := slices.Sorted(maps.Keys(structs))
	for _, wish := range []func(*schema.Struct) string{plainName, nameWithPackage} {
		wanted := map[string]int{}
		for _, id := range ids {
			if names[id] == "" {
				wanted[wish(structs[id])]++
			}
		}
		for _, id := range ids {
			if name := wish(structs[id]); names[id] == "" && wanted[name] == 1 && !used[name] {
				names[id], used[name] = name, true
			}
		}
	}
	for _, id := range ids {
		for n := 1; names[id] == ""; n++ {
			if name := nameWithPackage(structs[id]) + strconv.Itoa(n); !used[name] {
				names[id], used[name] = name, true
			}
		}
	}
	return names
}

var typeArgument = regexp.MustCompile(`[^\[\],]+`)

// nameInGo turns Pair[int,example.com/tug.Card] into PairIntCard.
func nameInGo(s *schema.Struct) string {
	var b strings.Builder
	for _, part := range typeArgument.FindAllString(s.Name, -1) {
		part = part[strings.LastIndexAny(part, "./")+1:]
		b.WriteString(capital(strings.Map(inName, part)))
	}
	return b.String()
}

func inName(r rune) rune {
	if unicode.IsLetter(r) || unicode.IsDigit(r) || r == '_' {
		return r
	}
	return -1
}

func capital(s string) string {
	for i, r := range s {
		return s[:i] + string(unicode.ToUpper(r)) + s[i+len(string(r)):]
	}
	return s
}
