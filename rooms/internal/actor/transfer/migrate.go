package transfer

import "github.com/limpet-games/limpet/wire"

// This file reads the transfers that earlier releases have stored.

// followsResponse reports whether the sender will use the Stay of the response. That of a stored offer without an ID ignores it.
func (o *SeatRequest) followsResponse() bool { return o.ID != wire.Instance{} }

// hasReceiptOfCreation reports whether the request id has created a room that was stored without CreatedBy.
func (a *Incoming) hasReceiptOfCreation(id wire.Instance) bool { return a.room.HasReceipt(id) }
