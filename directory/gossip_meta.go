package directory

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/limpet-games/limpet/wire"
)

// A node's metadata is part of every gossip alive message, which allows 512 bytes. The layout is:
//
//	u8 version | u8 role | u8 flags (1: draining, 2: HTTP routes, 4: client versions; the rest: release) | u16 rooms | u32 members |
//	u8 cpu % | u64 started ms | str8 link | str8 ops | str8 build |
//	u8 kinds | that many str8 |
//	u8 memory % | u8 (1: full, 2: crowded) | u8 placements | each: u8 which kind, str8 how |
//	u8 labels | each: str8 key, str8 value |
//	u32 store ID | u16 lease count | u32 connections | u32 max connections |
//	u64 a bit for each kind that is per user |
//	str8 current client version | str8 minimum client version | str8 page |
//	str8 executable, unless it does not fit; then empty if a field follows |
//	u64 a bit for each kind that has codes
//
// The fields after the kinds are optional, as are those after the labels, which are omitted if they do not fit and no
// later field is set. Bytes after the last field are ignored, so that a later build can add fields.
const (
	metaVersion = 1
	maxMeta     = 480
	maxAddr     = 128
	maxBuild    = 48
	maxKinds    = 64

	flagDraining = 1
	flagRoutes   = 2
	flagClients  = 4

	// The upper five bits of the flags count the releases after the last that announced none. A field of its own would not
	// fit beside the kinds of every host.
	releaseShift      = 3
	lastSilentRelease = 12
	maxRelease        = lastSilentRelease + 0xff>>releaseShift
)

func appendMeta(b []byte, n *Node) []byte {
	all := appendFields(b, n)
	if len(all)-len(b) <= maxMeta || n.Executable == "" {
		return all
	}
	shorter := *n
	shorter.Executable = ""
	return appendFields(b, &shorter)
}

func appendFields(b []byte, n *Node) []byte {
	flags := byte(max(0, n.Release-lastSilentRelease)) << releaseShift
	if n.Draining {
		flags |= flagDraining
	}
	if n.Routes {
		flags |= flagRoutes
	}
	if n.hasClients() {
		flags |= flagClients
	}
	b = append(b, metaVersion, byte(n.Role), flags)
	b = binary.BigEndian.AppendUint16(b, n.Load.Rooms)
	b = binary.BigEndian.AppendUint32(b, n.Load.Members)
	b = append(b, n.Load.CPU)
	b = binary.BigEndian.AppendUint64(b, n.started)
	b = wire.AppendStr8(b, n.Link)
	b = wire.AppendStr8(b, n.Ops)
	b = wire.AppendStr8(b, n.Build)
	b = append(b, byte(len(n.Kinds)))
	for _, k := range n.Kinds {
		b = wire.AppendStr8(b, k)
	}
	b = appendClients(appendPerUser(appendPlacing(b, n), n), n)
	if n.Executable != "" || len(n.Codes) > 0 {
		b = wire.AppendStr8(b, n.Executable)
	}
	if len(n.Codes) > 0 {
		b = appendKindSet(b, n, n.Codes)
	}
	return b
}

func (n *Node) hasFieldsAfterPlacing() bool {
	return len(n.PerUser) > 0 || n.hasClients() || n.Executable != "" || len(n.Codes) > 0
}

var errMetaVersion = errors.New("metadata version")

// checkMeta returns an error if a node's description exceeds the limits of the metadata.
func checkMeta(n *Node) error {
	switch {
	case len(n.Link) > maxAddr:
		return fmt.Errorf("link address of %d bytes: want at most %d", len(n.Link), maxAddr)
	case len(n.Ops) > maxAddr:
		return fmt.Errorf("operations address of %d bytes: want at most %d", len(n.Ops), maxAddr)
	case len(n.Build) > maxBuild:
		return fmt.Errorf("build %q: want at most %d bytes", n.Build, maxBuild)
	case n.Release > maxRelease:
		return fmt.Errorf("release %d: gossip has room for at most %d", n.Release, maxRelease)
	case len(n.Kinds) > maxKinds:
		return fmt.Errorf("%d kinds: a host serves at most %d", len(n.Kinds), maxKinds)
	}
	if err := CheckLabels(n.Labels); err != nil {
		return err
	}
	if size := len(appendMeta(nil, n)); size > maxMeta {
		return fmt.Errorf("%d kinds, labels and the addresses take %d bytes of gossip metadata: "+
			"want at most %d; use shorter names or serve fewer kinds", len(n.Kinds), size, maxMeta)
	}
	return nil
}

// decodeMeta decodes metadata into n.
func decodeMeta(p []byte, n *Node) error {
	if len(p) > maxMeta {
		return fmt.Errorf("metadata of %d bytes: want at most %d", len(p), maxMeta)
	}
	r := wire.NewReader(p)
	if v := r.U8("version"); r.Err() == nil && v != metaVersion {
		return fmt.Errorf("%w %d: this build reads %d", errMetaVersion, v, metaVersion)
	}
	n.Role = Role(r.U8("role"))
	flags := r.U8("flags")
	n.Draining, n.Routes = flags&flagDraining != 0, flags&flagRoutes != 0
	if count := int(flags >> releaseShift); count > 0 {
		n.Release = lastSilentRelease + count
	}
	n.Load = Load{Rooms: r.U16("rooms"), Members: r.U32("members"), CPU: r.U8("cpu")}
	n.started = r.U64("started")
	n.Link = r.Str8("link", maxAddr)
	n.Ops = r.Str8("ops", maxAddr)
	n.Build = r.Str8("build", maxBuild)
	if n.Role != RoleGateway && n.Role != RoleHost {
		r.Fail(fmt.Errorf("unknown role %d", n.Role))
	}
	n.Kinds = decodeKinds(&r)
	readPlacing(&r, n)
	n.PerUser = readKindSet(&r, n, "per-user kinds")
	if flags&flagClients != 0 {
		readClients(&r, n)
	}
	if r.Err() == nil && r.Len() > 0 {
		n.Executable = r.Str8("executable", maxBuild)
	}
	n.Codes = readKindSet(&r, n, "kinds with codes")
	if err := r.Err(); err != nil {
		return fmt.Errorf("node metadata: %w", err)
	}
	return nil
}

func decodeKinds(r *wire.Reader) []string {
	count := int(r.U8("kinds"))
	if count > maxKinds {
		r.Fail(fmt.Errorf("%d kinds: want at most %d", count, maxKinds))
		return nil
	}
	var kinds []string
	for range count {
		k := r.Str8("kind", wire.MaxKindLen)
		if r.Err() == nil {
			r.Fail(wire.CheckKind(k))
		}
		kinds = append(kinds, k)
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}
