//go:build linux

package sharing

import (
	"cmp"
	"fmt"
)

// changedRows is the number of rows that a tick of a large state changes.
const changedRows = 10

// Farm is a row with a list and a map. schema.mjs has the same.
type Farm struct {
	Name  string
	Gold  int
	Crops []int
	Store map[string]int
}

// Line is a row of plain values.
type Line struct {
	Text string
	N    int
}

// Farms is a tick that changes some of n farms in a map.
func Farms(n, ticks int) (Cost, error) {
	view, d := &struct{ Farms map[int]*Farm }{map[int]*Farm{}}, dice(7)
	for i := range n {
		view.Farms[i] = &Farm{fmt.Sprint("farm ", i), i, []int{1, 2, 3, 4}, map[string]int{"rye": 1, "oats": 2, "hay": 3}}
	}
	return measureChanges(view, ticks, func() {
		f := view.Farms[int(d.draw()*float64(n))]
		f.Gold++
		f.Crops[1]++
		f.Store["rye"]++
	})
}

// Lines is a tick that changes some of n lines in a list, or scrolls that.
func Lines(n, ticks int, scrolls bool) (Cost, error) {
	view, d := &struct{ Lines []Line }{}, dice(7)
	line := func(i int) Line { return Line{fmt.Sprint("line ", i), i} }
	for i := range n {
		view.Lines = append(view.Lines, line(i))
	}
	return measureChanges(view, ticks, func() {
		if scrolls {
			view.Lines = append(view.Lines[1:], line(view.Lines[n-1].N+1))
		} else {
			view.Lines[int(d.draw()*float64(n))].N++
		}
	})
}

// measureChanges measures a tick that calls change changedRows times.
func measureChanges(view any, ticks int, change func()) (Cost, error) {
	s, err := shadow(view)
	if err != nil {
		return Cost{}, err
	}
	var failed error
	c, err := measure(ticks, func() int {
		for range changedRows {
			change()
		}
		failed = cmp.Or(failed, s.Compare(view))
		return len(s.Changes())
	})
	return c, cmp.Or(failed, err)
}
