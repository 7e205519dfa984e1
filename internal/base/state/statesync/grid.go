package statesync

import (
	"math"
	"slices"
)

// grid is a spatial index of rows. Visibility depends only on distance, so a
// poorly fitting grid is slower but still correct.
//
// A row is in the cell of its center, unless it is wide: its extent exceeds the
// margin by which searches are widened.
type grid struct {
	// spots are grouped by cell, in row-major order. They are followed by the
	// loose ones, which every search visits: first the wide rows, and then those
	// that have moved or appeared since the grid was built.
	spots   []spot
	starts  []int32 // of each cell, the wide rows and the moved rows
	side    int     // cells along each axis
	origin  point
	per     point // cells per unit
	margin  point
	detours int // visits to moved rows
}

type spot struct {
	point
	slot int32
}

const (
	// rowsPerCell is the average for which a grid is sized.
	rowsPerCell = 2
	// wideFactor is the multiple of the average extent from which a row is wide,
	// if it is also larger than a cell.
	wideFactor = 4
	// maxMoved limits the moved rows.
	maxMoved = 512
	// buildCost is about how many visits to a row cost as much as indexing it.
	buildCost = 16
)

// build indexes the live rows. halves is nil if they have no extent.
func (g *grid) build(points, halves []point, live []byte) {
	points = points[:min(len(points), len(live))]
	n := g.fit(points, live)
	wide, limit := g.side*g.side, g.widest(halves, live)
	group := func(i int) int {
		if halves != nil {
			h := halves[i]
			if max(h.x, h.y) > limit {
				return wide
			}
			g.margin = point{max(g.margin.x, h.x), max(g.margin.y, h.y)}
		}
		return g.cell(points[i])
	}
	g.spots, g.starts = slices.Grow(g.spots[:0], n)[:n], slices.Grow(g.starts[:0], wide+2)[:wide+2]
	g.margin, g.detours = point{}, 0
	clear(g.starts)
	for i, p := range points {
		if live[i] != 0 && p.finite() {
			g.starts[group(i)]++
		}
	}
	for i := 1; i < len(g.starts); i++ {
		g.starts[i] += g.starts[i-1]
	}
	// starts now has the end of each group, which is filled from there.
	for i, p := range slices.Backward(points) {
		if live[i] != 0 && p.finite() {
			c := group(i)
			g.starts[c]--
			g.spots[g.starts[c]] = spot{p, int32(i)}
		}
	}
}

// fit lays the cells over the live rows, and returns the number of those.
func (g *grid) fit(points []point, live []byte) (n int) {
	least, most := point{math.Inf(1), math.Inf(1)}, point{math.Inf(-1), math.Inf(-1)}
	for i, p := range points {
		if live[i] != 0 && p.finite() {
			least, most = point{min(least.x, p.x), min(least.y, p.y)}, point{max(most.x, p.x), max(most.y, p.y)}
			n++
		}
	}
	side := math.Floor(math.Sqrt(float64(n)/rowsPerCell)) + 1
	g.side, g.origin, g.per = int(side), least, point{side / max(most.x-least.x, 1), side / max(most.y-least.y, 1)}
	return n
}

// widest returns the largest half extent of a row that is not wide.
func (g *grid) widest(halves []point, live []byte) float64 {
	cell := 1 / min(g.per.x, g.per.y)
	sum, n := 0.0, 0.0
	for i, h := range halves[:min(len(halves), len(live))] {
		if live[i] != 0 {
			sum += min(max(h.x, h.y), cell*float64(g.side))
			n++
		}
	}
	return max(cell, wideFactor*sum/max(n, 1))
}

// move updates the position of a row, or notes that its extent has changed. It
// returns false if so many have moved that the grid must be built again.
func (g *grid) move(slot int32, from, to point) bool {
	isSlot := func(s spot) bool { return s.slot == slot }
	if i := slices.IndexFunc(g.loose(), isSlot); i >= 0 {
		g.loose()[i].point = to
		return true
	}
	if from.finite() {
		c := g.cell(from)
		spots := g.spots[g.starts[c]:g.starts[c+1]]
		spots[slices.IndexFunc(spots, isSlot)].point = nowhere
	}
	if to.finite() {
		g.spots = append(g.spots, spot{to, slot})
	}
	return g.moved() <= min(maxMoved, len(g.spots)/8)
}

// loose returns the spots that are in no cell.
func (g *grid) loose() []spot { return g.spots[g.starts[g.side*g.side]:] }

// moved returns the number of spots that were added since the grid was built.
func (g *grid) moved() int { return len(g.spots) - int(g.starts[g.side*g.side+1]) }

// worn reports whether the moved rows have cost searches as much as building the grid again.
func (g *grid) worn() bool { return g.detours > buildCost*len(g.spots) }

func (g *grid) cell(p point) int {
	return g.line(p.y, g.origin.y, g.per.y)*g.side + g.line(p.x, g.origin.x, g.per.x)
}

// line returns the index of the grid line that contains a coordinate, or of the
// nearest one.
func (g *grid) line(at, from, per float64) int {
	switch n := (at - from) * per; {
	case n >= float64(g.side):
		return g.side - 1
	case n > 0:
		return int(n)
	}
	return 0
}

// window is a rectangle of cells, which includes its bounds.
type window struct{ left, right, top, bottom int }

// search returns the cells whose rows may be within reach of a point. The
// caller must also visit the loose spots.
func (g *grid) search(at point, reach float64) window {
	const rounding = 1.0001
	g.detours += g.moved()
	x, y := (reach+g.margin.x)*rounding, (reach+g.margin.y)*rounding
	return window{
		g.line(at.x-x, g.origin.x, g.per.x), g.line(at.x+x, g.origin.x, g.per.x),
		g.line(at.y-y, g.origin.y, g.per.y), g.line(at.y+y, g.origin.y, g.per.y),
	}
}

// spotsIn returns the spots in one line of a window.
func (g *grid) spotsIn(w window, line int) []spot {
	return g.spots[g.starts[line*g.side+w.left]:g.starts[line*g.side+w.right+1]]
}
