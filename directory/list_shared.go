package directory

import (
	"context"
	"errors"
	"hash/fnv"
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/limpet-games/limpet/internal/base/cluster/link"
	"github.com/limpet-games/limpet/internal/base/sys/recent"
	"github.com/limpet-games/limpet/internal/base/sys/retry"
	"github.com/limpet-games/limpet/wire"
)

// Equal lists share their queries, first on each node, and then on the host that owns the list. Nothing is cached: a
// request gets the result of a query that has begun after it arrived, so it shows every room that was open by then.

const (
	// listPace is the least time between the starts of two queries for one list.
	listPace = 125 * time.Millisecond
	// popularWithin is the time between queries below which a node leaves them to the list's owner. Watched lists, which
	// are polled every second, stay above it.
	popularWithin = 800 * time.Millisecond
	// listOwnerTimeout is how long a node waits for the owner before it queries the hosts itself.
	listOwnerTimeout = listPace + listTimeout + 125*time.Millisecond
	// maxSharedLists is the number of distinct lists that a node paces. The oldest is forgotten.
	maxSharedLists = 1024
)

// sharedLists combines requests for equal lists. It is safe for concurrent use.
type sharedLists struct {
	mu    sync.Mutex
	byKey recent.Map[string, *sharedList]
}

func newSharedLists() *sharedLists {
	return &sharedLists{byKey: recent.NewMap[string, *sharedList](maxSharedLists)}
}

// sharedList is guarded by sharedLists.mu.
type sharedList struct {
	began time.Time  // the last query
	next  *listQuery // has not begun, so requests may join it; nil if none waits
}

// listQuery is run by the first request that needs it.
type listQuery struct {
	done      chan struct{} // closed when the other fields are set
	result    Listing
	abandoned bool // that request was canceled, so the others need another query
}

// do returns the result of a call of query that begins after do. It fails if ctx is done before there is one.
func (s *sharedLists) do(ctx context.Context, key string, query func(popular bool) Listing) (Listing, error) {
	for ctx.Err() == nil {
		l, q, since, isFirst := s.join(key)
		if isFirst {
			began := since >= listPace || retry.Sleep(ctx, listPace-since)
			s.begin(l)
			if began {
				q.result = query(since < popularWithin)
			}
			q.abandoned = ctx.Err() != nil
			close(q.done)
			if began {
				return q.copyOfResult(), nil
			}
		}
		if await(ctx, q.done) && !q.abandoned {
			return q.copyOfResult(), nil
		}
	}
	return Listing{}, &wire.Error{Code: wire.CodeTimeout, RetryMS: 250, Text: "room list timed out"}
}

// join returns a list, its next query, the time since its last began, and whether the caller must run the next.
func (s *sharedLists) join(key string) (l *sharedList, q *listQuery, since time.Duration, isFirst bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l, known := s.byKey.Get(key)
	if !known {
		l = new(sharedList)
		s.byKey.Put(key, l)
	}
	isFirst = l.next == nil
	if isFirst {
		l.next = &listQuery{done: make(chan struct{})}
	}
	return l, l.next, time.Since(l.began), isFirst
}

func (s *sharedLists) begin(l *sharedList) {
	s.mu.Lock()
	defer s.mu.Unlock()
	l.began, l.next = time.Now(), nil
}

func (q *listQuery) copyOfResult() Listing {
	l := q.result
	l.Rooms = slices.Clone(l.Rooms)
	return l
}

// key is equal for equal pages.
func (c *openCall) key() string {
	return c.Kind + "/" + strconv.Itoa(c.Most) + strconv.Quote(c.After) + c.Filter.Key()
}

// listReply is a Listing from the list's owner.
type listReply struct {
	Page     openReply `cbor:"1,keyasint"`
	Hosts    uint64    `cbor:"2,keyasint"` // hostsSum of those that were asked
	Answered int       `cbor:"3,keyasint"`
	Share    float64   `cbor:"4,keyasint"`
}

func (r *listReply) check() error {
	if isFraction := r.Share >= 0 && r.Share <= 1; !isFraction || r.Answered < 0 {
		return errors.New("the completeness of a list is out of range")
	}
	return r.Page.check()
}

// hostsSum identifies a sorted set of hosts.
func hostsSum(hosts []*Node) uint64 {
	sum := fnv.New64a()
	for _, h := range hosts {
		_, _ = sum.Write([]byte(h.ID + "\n"))
	}
	return sum.Sum64()
}

// ownerSavesQueries reports whether a list is worth the detour by its owner. With enough gateways every list is, because
// one query from each would already cost more than all that the owner makes in a second.
func ownerSavesQueries(gateways int, popular bool) bool {
	if popular {
		return gateways > 1
	}
	return gateways > int(time.Second/listPace)
}

// listAtOwner asks the owner of a list. It returns false if that is unreachable or sees other hosts.
func (r *Resolver) listAtOwner(ctx context.Context, hosts []*Node, call openCall) (Listing, bool) {
	owner := r.cfg.Members.View().Ring.Primary(wire.RoomID(call.key()))
	if owner == nil || owner.ID == r.cfg.Members.Self() {
		return Listing{}, false
	}
	ctx, cancel := context.WithTimeout(ctx, listOwnerTimeout)
	defer cancel()
	body, err := r.cfg.Mesh.Call(ctx, string(owner.ID), owner.Link, callList, encode(call))
	if err != nil {
		return Listing{}, false
	}
	reply, err := decodeReply[listReply](body)
	if err != nil || reply.Hosts != hostsSum(hosts) {
		return Listing{}, false
	}
	return Listing{Rooms: reply.Page.Rooms, More: reply.Page.More, Asked: len(hosts), Answered: reply.Answered, Share: reply.Share}, true
}

func (s *Service) handleList(ctx context.Context, _ *link.Link, body []byte) ([]byte, error) {
	call, err := decode[openCall](body)
	if err != nil {
		return nil, err
	}
	hosts := call.hosts(s.cfg.Members.View())
	sum := hostsSum(hosts)
	l, err := s.sharedLists.do(ctx, strconv.FormatUint(sum, 16)+" "+call.key(), func(bool) Listing {
		return listAll(ctx, hosts, call, s.lists)
	})
	if err != nil {
		return nil, err
	}
	return encode(listReply{Page: openReply{Rooms: l.Rooms, More: l.More}, Hosts: sum, Answered: l.Answered, Share: l.Share}), nil
}
