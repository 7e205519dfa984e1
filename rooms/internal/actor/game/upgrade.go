package game

import (
	"fmt"
	"reflect"
	"slices"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/gamedata"
	"github.com/limpet-games/limpet/rooms/internal/save/codec"
)

// Upgrade handles only what has changed. A field that it does not read is carried over: it is loaded into the state before
// Upgrade runs. If a field had data and is empty afterwards, and Upgrade has not computed it, that is a loss.
//
// A field that Upgrade reads must not be carried over, because Upgrade may add it to the new state. It cannot read a field
// that its old type lacks. Whether it reads another shows in trials, on other handlers and with other values in that field.

// upgrade converts one state.
type upgrade struct {
	kind  *rooms.Kind
	from  uint32
	saved State
	parts []codec.Part // of the new state
}

// upgradeRun is one call of Upgrade.
type upgradeRun struct {
	*upgrade
	game    *Game
	carried []codec.Part

	repeated bool             // another run has judged the result
	blind    bool             // decode leaves its argument as it is
	altered  []codec.Part     // decode changes these
	alter    codec.Alteration // in this way

	forms  []codec.Form           // of decode's arguments
	fresh  map[string]codec.Value // by path: what New has made
	old    map[string]codec.Value // by path: the parts that an old type has too
	unread gamedata.Loss          // by every call of decode so far
	err    error
}

// convert returns the call of Upgrade that counts, and what it loses.
func (u *upgrade) convert() (*upgradeRun, gamedata.Loss, error) {
	r := u.run(upgradeRun{blind: true}) // it only shows the old types
	carried := slices.DeleteFunc(slices.Clone(u.parts), func(p codec.Part) bool { return p.InRows || r.declares(p) })
	for {
		r = u.run(upgradeRun{carried: carried})
		rest := slices.DeleteFunc(slices.Clone(carried), r.declares)
		switch {
		case r.err != nil:
			rest = passing(rest, u.canCarry)
		case len(r.forms) == 0 && slices.Contains(u.kind.Obsolete, StateName): // the game starts over
			rest = nil
		}
		if len(rest) == len(carried) {
			break
		}
		carried = rest
	}
	if r.err != nil {
		return nil, nil, r.err
	}
	return r.finish()
}

// declares reports whether an old type has something in the place of p.
func (r *upgradeRun) declares(p codec.Part) bool {
	return slices.ContainsFunc(r.forms, func(f codec.Form) bool {
		_, match := f.Find(p)
		return match != codec.Absent
	})
}

// canCarry reports whether what is stored under the names of some parts fits their types.
func (u *upgrade) canCarry(parts []codec.Part) bool {
	var g Game
	if g.Make(u.kind) != nil {
		return false
	}
	_, err := u.carry(g.Form.Only(parts), g.State)
	return err == nil
}

func (u *upgrade) carry(only codec.Form, into any) (_ gamedata.Loss, err error) {
	defer catch(&err)
	return gamedata.Split(gamedata.Decode(stateSource{u.saved, only}, into, StateName, u.kind.Obsolete))
}

// finish also carries over the parts that an old type declares and Upgrade ignores, and adds the emptied ones to the losses.
func (r *upgradeRun) finish() (_ *upgradeRun, lost gamedata.Loss, err error) {
	defer catch(&err)
	left := slices.DeleteFunc(slices.Clone(r.parts), func(p codec.Part) bool { return !r.leaves(p) })
	final, ignored := r, r.ignored(left)
	if more := slices.DeleteFunc(slices.Clone(ignored), func(p codec.Part) bool { return p.InRows }); len(more) > 0 {
		final = r.run(upgradeRun{carried: slices.Concat(r.carried, more)})
	}
	if final.err != nil {
		return nil, nil, final.err
	}
	lost = final.unread
	for _, p := range left {
		if !gamedata.Covers(pathsOf(final.carried), p.Path) && r.old[p.Path].HasData && (hasPart(ignored, p) || !r.computes(p)) {
			lost.Add(p.Path, r.kind.Obsolete)
		}
	}
	emptied, err := final.emptied()
	for _, path := range emptied {
		lost.Add(path, r.kind.Obsolete)
	}
	return final, lost, err
}

// leaves reports whether an old type has p too, and Upgrade has left p empty or as New has made it, instead of with that value.
func (r *upgradeRun) leaves(p codec.Part) bool {
	old, declared := r.old[p.Path]
	if !declared {
		return false
	}
	now := p.Beside(r.game.State, r.fresh[p.Path])
	emptied := old.HasData && now.Exists && !now.HasData
	return emptied || !p.InRows && now == r.fresh[p.Path] && now != old && (now.HasData || old.HasData)
}

// ignored returns those of some parts whose old values make no difference to the new state.
func (r *upgradeRun) ignored(parts []codec.Part) []codec.Part {
	if len(parts) == 0 {
		return nil
	}
	base := newBaseline(r.game.Form.Form, r.encoded(), func() []byte { return r.run(upgradeRun{carried: r.carried, repeated: true}).encoded() })
	return passing(parts, func(altered []codec.Part) bool {
		return !r.anyTrial(altered, func(t *upgradeRun) bool { return base.differs(t.encoded()) })
	})
}

// encoded returns the new state, or nil if there is none.
func (r *upgradeRun) encoded() []byte {
	if r.err != nil {
		return nil
	}
	b, _, _ := r.game.Form.Append(nil, r.game.State) // nil after an error, which the room's first save reports
	return b
}

// computes reports whether p in the new state depends on p in the old one.
func (r *upgradeRun) computes(p codec.Part) bool {
	now := p.In(r.game.State)
	return r.anyTrial([]codec.Part{p}, func(t *upgradeRun) bool { return t.err == nil && p.In(t.game.State) != now })
}

func (r *upgradeRun) anyTrial(altered []codec.Part, shows func(*upgradeRun) bool) bool {
	return slices.ContainsFunc(codec.Alterations, func(alter codec.Alteration) bool {
		return shows(r.run(upgradeRun{carried: r.carried, altered: altered, alter: alter}))
	})
}

// emptied returns the paths of the data that was carried over, and that Upgrade has then overwritten with nothing.
func (r *upgradeRun) emptied() (paths []string, err error) {
	only := r.game.Form.Only(r.carried)
	var stored any
	for _, p := range r.parts {
		if _, match := only.Find(p); match != codec.Same {
			continue
		}
		if now := p.Beside(r.game.State, codec.Value{}); now.HasData || !now.Exists {
			continue
		}
		if stored == nil {
			stored = reflect.New(reflect.TypeOf(r.game.State).Elem()).Interface()
			if _, err := r.carry(only, stored); err != nil {
				return nil, err
			}
		}
		if p.In(stored).HasData {
			paths = append(paths, p.Path)
		}
	}
	return paths, nil
}

// run calls Upgrade as r says, on a new handler unless r has one.
func (u *upgrade) run(r upgradeRun) *upgradeRun {
	r.upgrade, r.fresh, r.old = u, map[string]codec.Value{}, map[string]codec.Value{}
	if r.game == nil {
		r.game = new(Game)
		r.err = r.game.Make(u.kind)
	}
	if r.err == nil {
		r.err = r.call()
	}
	return &r
}

// isJudged reports whether r needs fresh and old.
func (r *upgradeRun) isJudged() bool { return !r.repeated && !r.blind && r.alter == nil }

func (r *upgradeRun) call() (err error) {
	defer catch(&err)
	if r.saved.hasData() {
		r.unread.Add(StateName, r.kind.Obsolete)
	}
	for _, p := range r.parts {
		if !p.InRows && r.isJudged() {
			r.fresh[p.Path] = p.In(r.game.State)
		}
	}
	var within gamedata.Loss // the carried parts
	if len(r.carried) > 0 {
		unread, err := r.carry(r.game.Form.Only(r.carried), r.game.State)
		if err != nil {
			return err
		}
		r.leaveUnread(unread)
		within = slices.DeleteFunc(unread, func(name string) bool { return !gamedata.Covers(pathsOf(r.carried), name) })
	}
	if err := r.game.Handler.(rooms.Upgrader).Upgrade(r.from, r.decode); err != nil {
		return fmt.Errorf("upgrade state of version %d to %d: %w", r.from, r.kind.StateVersion, err)
	}
	for _, name := range within {
		r.unread.Add(name, nil)
	}
	return nil
}

// decode is the argument of Upgrade, which may call it several times, with different types.
func (r *upgradeRun) decode(into any) error {
	if v := reflect.ValueOf(into); v.Kind() != reflect.Pointer || v.IsNil() {
		return fmt.Errorf("decode state into a %T: want a non-nil pointer", into)
	}
	form := codec.FormOf(into)
	r.forms = append(r.forms, form)
	if r.blind {
		return nil
	}
	excused := slices.Concat(r.kind.Obsolete, pathsOf(r.carried))
	unread, err := gamedata.Split(gamedata.Decode(stateSource{r.saved, form}, into, StateName, excused))
	if err != nil {
		return err
	}
	r.leaveUnread(unread)
	for _, p := range r.parts {
		switch old, match := form.Find(p); {
		case match != codec.Same:
		case r.isJudged():
			r.old[p.Path] = old.Beside(into, r.fresh[p.Path])
		case hasPart(r.altered, p):
			old.Alter(into, r.alter)
		}
	}
	return nil
}

// leaveUnread keeps in r.unread only what a further decoding has not read either.
func (r *upgradeRun) leaveUnread(unread gamedata.Loss) {
	before := r.unread
	r.unread = nil
	for _, name := range slices.Concat(before, unread) {
		if gamedata.Covers(before, name) && gamedata.Covers(unread, name) {
			r.unread.Add(name, nil)
		}
	}
}
