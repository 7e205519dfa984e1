package actor

import "github.com/limpet-games/limpet/internal/base/peer"

// ClientBytes returns how many bytes the clients behind p receive together, if the room sends it a message now.
func (r *Room) ClientBytes(p Port, kind peer.Kind, body []byte) int {
	if kind != peer.KindOutput { // about as much reaches single clients
		return len(body)
	}
	out, err := peer.DecodeOutput(body)
	if err != nil {
		return len(body)
	}
	return len(out.Frame) * r.recipients(p, &out)
}

func (r *Room) recipients(p Port, out *peer.Output) int {
	switch out.Audience {
	case peer.ToOnly:
		return out.Listed()
	case peer.ToSpectators:
		return r.feed.LenAt(p)
	}
	q := r.out.port(p)
	if q == nil {
		return 0
	}
	n := len(q.members)
	for i := range out.Listed() { // the excluded, of whom some have left
		if m := r.members[out.Member(i)]; m != nil && m.port == q {
			n--
		}
	}
	return n
}
