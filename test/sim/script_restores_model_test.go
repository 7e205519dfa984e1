package sim

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/limpet-games/limpet/internal/ops/api"
	"github.com/limpet-games/limpet/internal/ops/restore"
	"github.com/limpet-games/limpet/rooms"
)

// itemBook is the model of one item in one room. It knows of no copies or spans.
type itemBook struct {
	room, item string
	amount     int
	losses     []*itemLoss
	entries    []*itemEntry
}

type itemLoss struct {
	deploy  string
	amount  int
	after   int // so many entries precede it
	repairs []*itemEntry
}

// itemEntry is what an operator's change has done to the item.
type itemEntry struct {
	change        string
	before, after int
	undoes        int // the index of that entry, or -1
	undos         []*itemEntry
}

func (e *itemEntry) stands() bool { return !slices.ContainsFunc(e.undos, (*itemEntry).stands) }

// owed returns what the bad build has taken since one of its deploys, and nobody has given back.
func (b *itemBook) owed(deploy string) (sum int) {
	for _, l := range b.losses {
		if l.deploy >= deploy && !slices.ContainsFunc(l.repairs, (*itemEntry).stands) {
			sum += l.amount
		}
	}
	return sum
}

// set enters a change, which makes up for the losses since a deploy, and since the entry that it undoes.
func (b *itemBook) set(change string, amount int, deploy string, undoes int) {
	if amount == b.amount {
		return
	}
	e := &itemEntry{change: change, before: b.amount, after: amount, undoes: undoes}
	for _, l := range b.losses {
		if l.deploy >= deploy && l.after > undoes {
			l.repairs = append(l.repairs, e)
		}
	}
	if undoes >= 0 {
		b.entries[undoes].undos = append(b.entries[undoes].undos, e)
	}
	b.amount, b.entries = amount, append(b.entries, e)
}

// toUndo returns the index of a change's entry, or -1 if it is undone, or is an undo that a later change has made up for.
func (b *itemBook) toUndo(change string) int {
	i := slices.IndexFunc(b.entries, func(e *itemEntry) bool { return e.change == change })
	if i < 0 || !b.entries[i].stands() {
		return -1
	}
	if b.entries[i].undoes >= 0 && slices.ContainsFunc(b.entries[i+1:], func(e *itemEntry) bool { return e.stands() && e.undoes < i }) {
		return -1
	}
	return i
}

// bookkeeper takes random steps on a cluster and in the books. All amounts are multiples of 100, so values often recur.
type bookkeeper struct {
	*script
	steps   random
	books   []*itemBook
	deploys []restore.Request
	changes []string
}

// No sequence of edits, restores, undos, refusals and interruptions pays twice or skips a change.
func TestScriptedRepairsAgreeWithTheBooks(t *testing.T) {
	for round := range 2 {
		t.Run(fmt.Sprint(round), func(t *testing.T) {
			steps := newRandom(chosenSeed(t), fmt.Sprint("books-", round))
			runScript(t, 1, func(s *script) {
				k, all := &bookkeeper{script: s, steps: steps}, []string{"pack/ann", "pack/bob", "pack/cy"}
				s.serveBackpacks([]rooms.Durability{rooms.Journal(), rooms.Checkpoint(time.Second)}[round], all...)
				for _, room := range all {
					for _, item := range packedItems {
						k.books = append(k.books, &itemBook{room: room, item: item, amount: packed})
					}
				}
				for i := range 60 {
					if i%20 == 0 {
						k.deploy()
					}
					pick(steps, []func(){k.play, k.play, k.refund, k.restore, k.undo, k.undo, k.undoAfterRefusal})()
					k.compare()
				}
			})
		})
	}
}

func (k *bookkeeper) compare() {
	for _, b := range k.books {
		if got := k.stow(b.room, b.item, 0); got != b.amount {
			k.failf(b.room, "has %d %s, want %d", got, b.item, b.amount)
			k.t.FailNow()
		}
	}
}

func (k *bookkeeper) deploy() {
	var losses []*itemLoss
	q := k.deployBriefly(k.hosts[0], func() {
		for _, b := range k.books {
			l := &itemLoss{amount: 100 * k.steps.IntN(3), after: len(b.entries)}
			b.amount, b.losses, losses = k.stow(b.room, b.item, -l.amount), append(b.losses, l), append(losses, l)
		}
		k.refund() // while the bad build runs
	})
	for _, l := range losses {
		l.deploy = q.Before
	}
	k.deploys = append(k.deploys, q)
}

// play earns, or cancels an operator's latest change of an item.
func (k *bookkeeper) play() {
	b, by := pick(k.steps, k.books), 100
	if n := len(b.entries); n > 0 && !k.steps.oneIn(3) {
		by = b.entries[n-1].before - b.amount
	}
	b.amount = k.stow(b.room, b.item, by)
}

// refund gives back what is owed, or else makes a gift, with an edit that names no field.
func (k *bookkeeper) refund() {
	b := pick(k.steps, k.books)
	amount := b.amount + max(b.owed(""), 100)
	k.request(http.MethodPost, "/v1/data/import",
		fmt.Sprintf(`{"room":%q,"edit":{"before":{"Items":{%q:%d}},"after":{"Items":{%[2]q:%[4]d}}}}`, b.room, b.item, b.amount, amount))
	list, err := k.repairer(k.steps).Changes(k.t.Context(), api.ChangesOrder{})
	k.must(err)
	k.changes = append(k.changes, list.Changes[0].ID)
	b.set(list.Changes[0].ID, amount, "", -1)
}

func (k *bookkeeper) restore() {
	q := pick(k.steps, k.deploys)
	change, reached := k.run(q)
	for _, b := range reached {
		b.set(change, b.amount+b.owed(q.Before), q.Before, -1)
	}
}

func (k *bookkeeper) undo() {
	id := pick(k.steps, k.changes[max(0, len(k.changes)-4):])
	k.undoAs(id, id)
}

func (k *bookkeeper) undoAfterRefusal() {
	k.refund()
	order := api.ImportOrder{Room: pick(k.steps, k.books).room, Field: "Torn", State: mustJSON(true), Force: true}
	if res := k.data(k.steps, "import", order, new(api.Imported)); res.status != http.StatusBadRequest {
		k.t.Fatalf("a state that does not start is answered %s", res)
	}
	k.undoAs("pack", k.changes[len(k.changes)-1])
}

// undoAs undoes a target that stands for a change.
func (k *bookkeeper) undoAs(target, id string) {
	change, reached := k.run(restore.Request{Action: restore.ActionUndo, Target: target})
	conflicts, wanted := map[string]bool{}, map[*itemBook]int{}
	for _, b := range reached {
		i := b.toUndo(id)
		if i < 0 {
			continue
		}
		e := b.entries[i]
		wanted[b] = e.before
		if b.amount != e.after && b.amount != e.before { // what the game has changed since stays
			wanted[b] += b.amount - e.after
			overdraws := wanted[b] < 0 && min(e.before, e.after, b.amount) >= 0
			conflicts[b.room] = conflicts[b.room] || overdraws || i < len(b.entries)-1
		}
	}
	for _, b := range reached {
		if i := b.toUndo(id); i >= 0 && !conflicts[b.room] {
			b.set(change, wanted[b], "", i)
		}
	}
}

// run runs a request for one item or all, in some way. It returns the change's ID, and the books that it should have reached.
func (k *bookkeeper) run(q restore.Request) (change string, reached []*itemBook) {
	if k.steps.oneIn(3) {
		q.Field = "Items." + pick(k.steps, packedItems)
	}
	operator := k.repairer(k.steps)
	switch k.steps.IntN(3) {
	case 0:
		change = k.runInPages(q)
	case 1:
		operator.losesRequest, operator.losesResponse = pick(k.steps, k.books).room, pick(k.steps, k.books).room
		report, _ := operator.run(q) // the books tell whether it has failed rightly
		change = report.Change
	default: // a second operator confirms the same preview later
		late, err := operator.plan(q)
		report, _ := operator.run(q)
		if change = report.Change; err == nil {
			_, err = late.Apply(k.t.Context())
			k.must(err)
		}
	}
	if change != "" {
		k.changes = append(k.changes, change)
	}
	return change, slices.DeleteFunc(slices.Clone(k.books), func(b *itemBook) bool {
		return b.room == operator.losesRequest || !strings.HasPrefix("Items."+b.item, q.Field)
	})
}

// runInPages uses the console's routes, with a page for each room.
func (k *bookkeeper) runInPages(q restore.Request) (change string) {
	var plan restore.Page
	if !k.data(k.steps, "plan", restore.Progress{Request: q}, &plan).ok() {
		return ""
	}
	for _, r := range plan.Report.Rooms {
		var done restore.Page
		order := restore.PageOrder{Request: plan.Progress.Request, Rooms: []string{r.Room}, Count: len(plan.Report.Rooms), Change: change}
		if k.data(k.steps, "apply", order, &done).ok() {
			change = done.Report.Change
		}
	}
	return change
}
