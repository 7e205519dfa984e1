package directory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/cespare/xxhash/v2"

	"github.com/limpet-games/limpet/wire"
)

// Placement is the strategy for choosing hosts for the rooms of a kind. Hosts announce it for each kind that they
// serve.
type Placement struct {
	How PlacementHow
	// Labels are the keys that PlaceByLabels matches: a room that is created with one of these labels is placed on a
	// host with the same value.
	Labels []string
}

// PlacementHow is a placement strategy.
type PlacementHow uint8

// The strategies.
const (
	PlaceLeastLoaded PlacementHow = iota // the less loaded of two random hosts
	PlaceByHash                          // rendezvous hashing: stable while the set of hosts is unchanged
	PlaceAtRandom
	PlaceByLabels // the less loaded of two random hosts whose labels match the room's
)

const maxPlacement = 96 // maximum bytes of a placement's text

// ParsePlacement parses the text that String returns.
func ParsePlacement(s string) (Placement, error) {
	how, keys, labelled := strings.Cut(s, ":")
	switch {
	case len(s) > maxPlacement:
		return Placement{}, fmt.Errorf("placement of %d bytes: want at most %d", len(s), maxPlacement)
	case how == "labels" && labelled && keys != "":
		return Placement{How: PlaceByLabels, Labels: strings.Split(keys, ",")}, nil
	case labelled:
	case how == "" || how == "least-loaded":
		return Placement{}, nil
	case how == "hash":
		return Placement{How: PlaceByHash}, nil
	case how == "random":
		return Placement{How: PlaceAtRandom}, nil
	}
	return Placement{}, fmt.Errorf("placement %q: want least-loaded, hash, random or labels and their keys", s)
}

// String returns the strategy's name: least-loaded, hash, random, or labels:KEY,...
func (p Placement) String() string {
	switch p.How {
	case PlaceByHash:
		return "hash"
	case PlaceAtRandom:
		return "random"
	case PlaceByLabels:
		return "labels:" + strings.Join(p.Labels, ",")
	}
	return "least-loaded"
}

// Placement returns the node's placement strategy for a kind.
func (n *Node) Placement(kind string) Placement {
	p, _ := ParsePlacement(n.Placements[kind])
	return p
}

// Want describes a room's requirements for a host.
type Want struct {
	Room   wire.RoomID
	Labels map[string]string // the room's labels
	Build  string            // required build of the host's program; empty for any
}

// fits reports whether a host can accept a room now.
func (n *Node) fits(w *Want) bool {
	return !n.Draining && !n.Load.Full && n.suits(w)
}

// Takes reports whether the node is a host that can accept a room now: it serves the room's kind, has the labels that
// the room is placed by, and is neither draining nor full.
func (n *Node) Takes(w Want) bool { return n.fits(&w) }

// suits is like fits, but ignores whether the host is draining or full.
func (n *Node) suits(w *Want) bool {
	if !n.Serves(w.Room.Kind()) || w.Build != "" && n.Build != w.Build {
		return false
	}
	if p := n.Placement(w.Room.Kind()); p.How == PlaceByLabels {
		for _, key := range p.Labels {
			if v, ok := w.Labels[key]; ok && n.Labels[key] != v {
				return false
			}
		}
	}
	return true
}

// home returns the host with the highest rendezvous hash for the room. Hosts are hashed by name, so that a restarted
// host keeps its rooms.
func home(hosts []*Node, room wire.RoomID) *Node {
	var best *Node
	var top uint64
	key := xxhash.Sum64String(string(room))
	for _, n := range hosts {
		if s := mix(xxhash.Sum64String(n.ID.Name()) ^ key); best == nil || s > top {
			best, top = n, s
		}
	}
	return best
}

// Score rates a host's load: one point per room and member, multiplied by up to three when CPU or memory is scarce.
// Lower is better.
func (l Load) Score() int {
	return (1 + int(l.Rooms) + int(l.Members)) * l.Pressure() / 100
}

// Pressure returns the weight of a room or member on the host, in percent, from 100 to 300.
func (l Load) Pressure() int {
	return min(100+4*max(0, int(l.CPU)-50)+6*max(0, int(l.Memory)-70), 300)
}

// Limits of host labels, which must fit in gossip metadata.
const (
	maxHostLabels  = 8
	maxLabelBytes  = 64
	maxPlacedKinds = maxKinds
)

// CheckLabels returns an error if labels are not valid host labels.
func CheckLabels(labels map[string]string) error {
	if len(labels) > maxHostLabels {
		return fmt.Errorf("%d labels: a host has at most %d", len(labels), maxHostLabels)
	}
	for k, v := range labels {
		if k == "" {
			return errors.New("label has an empty key")
		}
		if len(k) > maxLabelBytes || len(v) > maxLabelBytes {
			return fmt.Errorf("label %.20s: want at most %d bytes for key and value each", k, maxLabelBytes)
		}
	}
	return nil
}

// appendPlacing appends the optional part of the metadata, unless all its fields are zero.
func appendPlacing(b []byte, n *Node) []byte {
	more := n.hasFieldsAfterPlacing() // so none can be omitted
	atEase := n.Load.Memory == 0 && !n.Load.Full && !n.Load.Crowded
	if !more && atEase && len(n.Placements) == 0 && len(n.Labels) == 0 && n.Load.Store == (Store{}) &&
		n.Load.MaxConnections == 0 {
		return b
	}
	var full byte
	if n.Load.Full {
		full = 1
	}
	if n.Load.Crowded {
		full |= 2
	}
	b = append(b, n.Load.Memory, full, byte(len(n.Placements)))
	for _, k := range slices.Sorted(maps.Keys(n.Placements)) {
		at, _ := slices.BinarySearch(n.Kinds, k)
		b = wire.AppendStr8(append(b, byte(at)), n.Placements[k])
	}
	b = append(b, byte(len(n.Labels)))
	for _, k := range slices.Sorted(maps.Keys(n.Labels)) {
		b = wire.AppendStr8(wire.AppendStr8(b, k), n.Labels[k])
	}
	if s := n.Load.Store; more || (s != (Store{}) || n.Load.MaxConnections > 0) && len(b)+storeBytes <= maxMeta {
		b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint32(b, s.Mark), s.Lease)
	}
	if more || n.Load.MaxConnections > 0 { // always fits: a gateway has no kinds or labels
		b = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(b, n.Load.Connections), n.Load.MaxConnections)
	}
	return b
}

const storeBytes = 4 + 2

func readPlacing(r *wire.Reader, n *Node) {
	if r.Err() != nil || r.Len() == 0 {
		return
	}
	n.Load.Memory = r.U8("memory")
	full := r.U8("full")
	n.Load.Full, n.Load.Crowded = full&1 != 0, full&2 != 0
	count := int(r.U8("placements"))
	if count > maxPlacedKinds {
		r.Fail(fmt.Errorf("%d placements: want at most %d", count, maxPlacedKinds))
	}
	for range count {
		at, text := int(r.U8("kind")), r.Str8("placement", maxPlacement)
		if r.Err() != nil {
			return
		}
		if at >= len(n.Kinds) {
			r.Fail(fmt.Errorf("placement of kind %d of %d", at, len(n.Kinds)))
			return
		}
		if n.Placements == nil {
			n.Placements = map[string]string{}
		}
		n.Placements[n.Kinds[at]] = text // an unknown strategy counts as least-loaded
	}
	count = int(r.U8("labels"))
	if count > maxHostLabels {
		r.Fail(fmt.Errorf("%d labels: want at most %d", count, maxHostLabels))
	}
	for range count {
		k, v := r.Str8("label", maxLabelBytes), r.Str8("label", maxLabelBytes)
		if r.Err() != nil {
			return
		}
		if n.Labels == nil {
			n.Labels = map[string]string{}
		}
		n.Labels[k] = v
	}
	if r.Err() == nil && r.Len() > 0 {
		n.Load.Store = Store{Mark: r.U32("store"), Lease: r.U16("lease")}
	}
	if r.Err() == nil && r.Len() > 0 {
		n.Load.Connections, n.Load.MaxConnections = r.U32("connections"), r.U32("max connections")
	}
}
