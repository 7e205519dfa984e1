package gateway

import (
	"testing"

	"github.com/limpet-games/limpet/internal/base/peer"
	"github.com/limpet-games/limpet/internal/base/sys/process"
	"github.com/limpet-games/limpet/wire"
)

// BenchmarkJoin measures a join that needs a lookup, and the end of its membership, with the client and a fake host.
func BenchmarkJoin(b *testing.B) {
	n, h := start(b, limits(func(l *Limits) { l.JoinRate, l.Admits, l.Frames, l.Bytes = 1e6, 1e6, 1e6, 1e8 })), startHost(b, "h#1")
	n.dir.put(h.at(room, 10))
	n.connect().join(h, 10)
	p, began := n.connect(), process.CPUTime()
	b.ReportAllocs()
	for b.Loop() {
		_, a := p.join(h, 10)
		must(b, a.link.Send(peer.KindLeft, peer.AppendLeft(nil, a.who(1), wire.CodeLeft, ""), nil))
		p.nextLeft(wire.CodeLeft)
	}
	b.ReportMetric(float64(process.CPUTime()-began)/float64(b.N), "cpu-ns/op")
}
