package sim

import (
	"encoding/json"

	"github.com/limpet-games/limpet/rooms"
)

// freight has the fields that any build sends between wharves. Each build's own types have some of them.
type freight struct {
	Waybill      waybill
	Shells, Gems int
	Boxes        []freightBox
}

type freightBox struct{ Shells, Pearls int }

// waybill is the part of a freight that every build reads.
type waybill struct {
	ID     string
	Number int // of a message, among those of its sender
	Items  int // as the sender has counted them
}

func (f freight) items() int {
	n := f.Shells + f.Gems
	for _, b := range f.Boxes {
		n += b.Shells + b.Pearls
	}
	return n
}

// reshape returns those fields of v that a T has.
func reshape[T any](v any) (t T) {
	if err := json.Unmarshal(mustJSON(v), &t); err != nil {
		panic(err)
	}
	return t
}

// loadFreight returns random items that a T can hold. A quarter of its fields are zero.
func loadFreight[T any](bill waybill, draw func(int) int) T {
	all := freight{bill, draw(4), draw(4), []freightBox{{draw(4), draw(4)}, {draw(4), draw(4)}}[:draw(3)]}
	all.Waybill.Items = reshape[freight](reshape[T](all)).items()
	return reshape[T](all)
}

// wharfFormat has the types of one build. Builds declare them in functions, so that their names can be the same.
type wharfFormat struct {
	routes []rooms.Route
	// loaders has a function for each type of message. The first one's type is also that of transfers.
	loaders []func(waybill, func(int) int) any
}

func firstFormat(w *changedFormats) wharfFormat {
	type Give struct {
		Waybill waybill
		Shells  int
		Boxes   []struct{ Shells int }
	}
	type Inspect Give
	return newWharfFormat[Give, Inspect](w)
}

// formatWithGems adds a field to firstFormat.
func formatWithGems(w *changedFormats) wharfFormat {
	type Give struct {
		Waybill      waybill
		Shells, Gems int
		Boxes        []struct{ Shells int }
	}
	type Inspect Give
	return newWharfFormat[Give, Inspect](w)
}

// formatWithPearls adds a nested field to firstFormat.
func formatWithPearls(w *changedFormats) wharfFormat {
	type Give struct {
		Waybill waybill
		Shells  int
		Boxes   []freightBox
	}
	type Inspect Give
	return newWharfFormat[Give, Inspect](w)
}

// newestFormat reads all that the others send, and adds a type of message and one of lookup.
func newestFormat(w *changedFormats) wharfFormat {
	type (
		Give    freight
		Grant   freight
		Inspect freight
		Survey  freight
	)
	f := newWharfFormat[Give, Survey](w)
	addWharfMessage[Grant](&f)
	f.routes = append(f.routes, rooms.OnMessage(answerInspection[Inspect]))
	return f
}

func newWharfFormat[Message, Lookup any](w *changedFormats) wharfFormat {
	f := wharfFormat{routes: []rooms.Route{
		rooms.OnAdmit(inspectWharf[Lookup](w), landAtWharf[Message, Lookup]), rooms.OnMessage(answerInspection[Lookup]),
	}}
	addWharfMessage[Message](&f)
	addPostcard(&f)
	return f
}

func addWharfMessage[T any](f *wharfFormat) {
	f.routes = append(f.routes, rooms.OnMessage(receiveFreight[T]), rooms.OnReply(settleFreight[T]))
	f.loaders = append(f.loaders, func(bill waybill, draw func(int) int) any { return loadFreight[T](bill, draw) })
}

// addPostcard adds a message with a field that its receiver ignores in every build.
func addPostcard(f *wharfFormat) {
	{
		type Postcard struct{ Waybill waybill }
		f.routes = append(f.routes, rooms.OnMessage(receiveFreight[Postcard]))
	}
	type Postcard struct {
		Waybill  waybill
		Greeting string
	}
	f.routes = append(f.routes, rooms.OnReply(settleFreight[Postcard]))
	f.loaders = append(f.loaders, func(bill waybill, _ func(int) int) any { return Postcard{bill, "ahoy"} })
}
