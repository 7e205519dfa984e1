//go:build linux

package main

// change is one deploy of the world template.
type change struct {
	name string
	// report matches the text that must stop or name a bad deploy. It is empty for a good one.
	report string
	edits  []edit
}

// edit replaces the first occurrence of old in a file of the package game. If old is empty, it appends to the file.
type edit struct{ file, old, new string }

// The comment of a bad deploy names the public incident on which it is modelled.
var changes = []change{
	// Stack Exchange, July 2016: one unusual post kept a regular expression busy.
	{"endless-loop", `h[au]ng|stuck`, []edit{
		{"field.go", "to Walk) error {", "to Walk) error {\nfor to.X > size-4*radius { // keep clear of the new pier\nto.Y -= radius\n}"},
	}},
	// Knight Capital, August 2012: old and new code read the same order differently.
	{"retagged-input", `Walk`, []edit{
		{"field.go", "Walk Point", "Walk struct {\nX float64 `json:\"toX\"`\nY float64 `json:\"toY\"`\n}"},
	}},
	// Google Cloud, June 2025: new code met stored data with blank fields.
	{"nil-map", `kind profile.*nil map`, []edit{
		{"profile.go", "Log    []Line", "Log []Line\nPartners map[string]int `share:\"-\"`"},
		{"profile.go", `if p.state.Card.User == "" {`, `if p.state.Card.User == "" {` + "\np.state.Partners = map[string]int{}"},
		{"trade.go", "o.Give, o.Want)", "o.Give, o.Want)\np.state.Partners[o.From.User]++"},
	}},
	// AppNexus, September 2013: a crash that needed some time to occur passed staging.
	{"late-exit", `crash`, []edit{
		{"game.go", `"errors"`, `"errors"` + "\n" + `"log"` + "\n" + `"os"`},
		{"game.go", "", `func init() {
			time.AfterFunc(100*time.Second, func() {
				if _, err := os.ReadFile(os.Getenv("EVENTS_FILE")); err != nil {
					log.Fatal("refresh the events: ", err)
				}
			})
		}`},
	}},

	{"new-field", "", []edit{
		{"profile.go", "Log    []Line", "Log []Line\nLogins int"},
		{"profile.go", "p.state.Card.Online = true\n", "p.state.Card.Online = true\np.state.Logins++\n"},
	}},
	{"new-kind", "", []edit{
		{"game.go", "duelKind(),", `duelKind(), zoneKind("lagoon", "harbor", Items{Pearls: 2}),`},
		{"zone.go", "findsPerZone = 4", "findsPerZone = 8"}, // and another balance
	}},
	{"new-route", "", []edit{
		{"profile.go", "rooms.OnMessage((*profile).give),", "rooms.OnMessage((*profile).give), rooms.OnMessage((*profile).greeted),"},
		{"zone.go", "card Card) error {", "card Card) error {\nsend(r, profileOf(m.User()), Greet{})"},
		{"profile.go", "", `type Greet struct{}
		func (p *profile) greeted(_ rooms.Room, place string, _ Greet) (any, error) {
			p.log(nil, "Welcome to "+place+".")
			return nil, nil
		}`},
	}},
	{"migration", "", []edit{
		{"profile.go", "PerUser: ", "StateVersion: 1,\nPerUser: "},
		{"profile.go", "Entered time.Time ", "Entered int64 "},
		{"profile.go", "e.At.Before(s.Entered)", "e.At.UnixNano() < s.Entered"},
		{"profile.go", "e.Member, e.At\n", "e.Member, e.At.UnixNano()\n"},
		{"profile.go", "", `type profileV0 struct {
			Card    Card
			Items   Items
			Offers  map[rooms.ResponseID]Offer
			Log     []Line
			Ledger  []Transaction
			Member  rooms.MemberID
			Entered time.Time
			Claiming, Claimed string
		}
		func (p *profile) Upgrade(_ uint32, decode func(any) error) error {
			old := profileV0{Offers: p.state.Offers}
			err := decode(&old)
			p.state = Profile{old.Card, old.Items, old.Offers, old.Log, old.Ledger, old.Member, max(0, old.Entered.UnixMicro()) * 1000, old.Claiming, old.Claimed}
			return err
		}
		func (p *profile) Downgrade(uint32) (any, error) {
			s := p.state
			return profileV0{s.Card, s.Items, s.Offers, s.Log, s.Ledger, s.Member, time.Unix(0, s.Entered).UTC(), s.Claiming, s.Claimed}, nil
		}`},
	}},
	{"removal", "", []edit{
		{"profile.go", "Log    []Line", ""},
		{"profile.go", "p.state.Log = append(p.state.Log[max(0, len(p.state.Log)+1-maxLines):], Line{from, text})", ""},
		{"profile.go", "PerUser: ", `Obsolete: []string{"State.Log", "shared.log"},` + "\nPerUser: "},
	}},
}
