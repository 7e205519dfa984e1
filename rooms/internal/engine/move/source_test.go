package move

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/limpet-games/limpet/rooms/internal/engine/hostcall"
	"github.com/limpet-games/limpet/snapshot"
)

// target collects the parts of a room, and responds to CallForget from forgetsAt on.
type target struct {
	data      []byte
	forgetsAt time.Time
}

func (t *target) Call(_ context.Context, kind uint8, body []byte) ([]byte, error) {
	if kind == CallForget && time.Now().Before(t.forgetsAt) {
		return nil, errors.New("link is down")
	} else if kind == CallForget {
		return nil, nil
	}
	var c ArriveCall
	if err := hostcall.Decode(body, &c); err != nil {
		return nil, err
	}
	t.data = append(t.data[:c.Off], c.Data...)
	return hostcall.Encode(ArriveReply{Holder: "b#1/1"}), c.Check()
}

func TestLargeRoomArrivesInParts(t *testing.T) {
	var to target
	data := bytes.Repeat([]byte("room "), hostcall.MaxData/2)
	holder, err := Source{&to, 7}.Send(t.Context(), ArriveCall{Room: "k/a", Claim: [2]uint64{1, 1}}, data)
	if err != nil || holder != "b#1/1" || !bytes.Equal(to.data, data) {
		t.Errorf("%d of %d bytes have reached %q: %v", len(to.data), len(data), holder, err)
	}
}

// store responds from the given time on.
type store time.Time

func (s store) HandOff(context.Context, snapshot.HandOffRequest) (snapshot.HandOffResult, error) {
	if time.Now().Before(time.Time(s)) {
		return snapshot.HandOffResult{Err: snapshot.ErrUnknown}, nil
	}
	return snapshot.HandOffResult{}, nil
}

func TestHandOffIsGivenUpOnlyOnTheTargetsWord(t *testing.T) {
	for _, c := range []struct {
		store, target time.Duration // until they respond
		want          error
	}{
		{handOffTimeout / 5, 0, nil},
		{time.Hour, time.Minute, ErrUnanswered},
		{time.Minute, time.Hour, nil},
	} {
		synctest.Test(t, func(t *testing.T) {
			now := time.Now()
			s := Source{Link: &target{forgetsAt: now.Add(c.target)}}
			if _, err := s.HandOff(t.Context(), store(now.Add(c.store)), snapshot.HandOffRequest{}); !errors.Is(err, c.want) {
				t.Errorf("%+v: %v", c, err)
			}
		})
	}
}
