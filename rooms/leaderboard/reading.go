package leaderboard

import (
	"context"
	"errors"
	"time"

	"github.com/limpet-games/limpet/rooms"
	"github.com/limpet-games/limpet/rooms/internal/kind/route"
)

// reading runs the searches of some jobs outside the main room, whose state it does not share.
type reading struct {
	board     *Board
	copies    *copies
	began     int64 // identifies it
	searches  []search
	responses []rooms.ResponseID // for each search
	refreshes bool               // one of them is for the top
}

// searched is the lookup in which a reading passes an outcome to the main room. For another use, see shard.confirm.
type searched struct {
	Began    int64
	Response rooms.ResponseID
	Result   Result
	Refusal  string // for whoever has asked
	Failure  string // for the log
}

// run is a route.Reading. The main room repeats the jobs whose outcomes it does not get.
func (g reading) run(ctx context.Context, lookUp route.LookUpAll) {
	ctx, cancel := context.WithTimeout(ctx, retryInterval)
	defer cancel()
	var reports []route.Lookup
	for i, o := range g.board.search(ctx, g.copies.before(lookUp, g.board, time.UnixMilli(g.began)), g.searches, g.refreshes) {
		if isOver := ctx.Err() != nil && errors.Is(o.err, ctx.Err()); !isOver {
			reports = append(reports, route.Lookup{To: g.board.Room(), Msg: g.report(g.responses[i], o)})
		}
	}
	lookUp(ctx, reports)
}

// report returns the message for an outcome.
func (g reading) report(response rooms.ResponseID, o outcome) any {
	msg := searched{Began: g.began, Response: response, Result: o.result}
	if refusal, refused := errors.AsType[*rooms.Refusal](o.err); refused {
		msg.Refusal = refusal.Text
	} else if o.err != nil {
		msg.Failure = o.err.Error()
	}
	data, err := rooms.Encode(msg)
	if err != nil || len(data) > rooms.MaxMessageBytes {
		return searched{Began: g.began, Response: response, Refusal: errTooLarge.Error()}
	}
	return data
}
