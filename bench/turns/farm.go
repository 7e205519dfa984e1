package main

import (
	"fmt"

	"github.com/limpet-games/limpet/rooms"
)

// farm is a large state, in which a move changes one number. It shares nothing, so that only saving depends on its size.
type farm struct {
	rooms.Base
	land struct {
		Plots map[int]*Plot
		Note  []byte
	}
}

// Plot is a row of a farm.
type Plot struct {
	Crop         string
	X, Y, Growth int
}

// Fill plants a farm. The response is the number of plots.
type Fill struct{ Rows int }

// Tend lets a random plot grow, and replaces the note with so many random bytes. The response is the growth.
type Tend struct{ Bytes int }

func farmKind() rooms.Kind {
	return rooms.Kind{
		Name: "farm", New: func() rooms.Handler { return new(farm) },
		Routes: []rooms.Route{rooms.OnRequest((*farm).fill), rooms.OnRequest((*farm).tend)},
	}
}

func (f *farm) State() any { return &f.land }

func (f *farm) fill(r rooms.Room, _ rooms.Member, in Fill) (int, error) {
	f.land.Plots = map[int]*Plot{}
	random := r.Rand()
	for i := range in.Rows {
		f.land.Plots[i] = &Plot{Crop: fmt.Sprint("crop ", random.IntN(50)), X: random.IntN(4000), Y: random.IntN(4000), Growth: random.IntN(100)}
	}
	return len(f.land.Plots), nil
}

func (f *farm) tend(r rooms.Room, _ rooms.Member, in Tend) (int, error) {
	if len(f.land.Plots) == 0 {
		return 0, rooms.Refuse("the farm has no plots")
	}
	f.land.Note = f.land.Note[:0]
	for range in.Bytes {
		f.land.Note = append(f.land.Note, byte(r.Rand().Uint32()))
	}
	p := f.land.Plots[r.Rand().IntN(len(f.land.Plots))]
	p.Growth++
	return p.Growth, nil
}
