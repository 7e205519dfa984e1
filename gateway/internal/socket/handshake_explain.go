package socket

import (
	"net/http"
	"time"

	"github.com/limpet-games/limpet/gateway/internal/ws"
	"github.com/limpet-games/limpet/wire"
)

// maxExplaining limits the rejected connections that are being told why over a WebSocket. Others get the HTTP status.
const maxExplaining = 512

// hidesStatus reports whether a handshake comes from the WebSocket API of browsers, which does not reveal the response.
func hidesStatus(r *http.Request) bool {
	return r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Mode") == "websocket"
}

// explain completes a rejected handshake only to send the reason and close. It returns false if it has not responded.
func (srv *Server) explain(w http.ResponseWriter, r *http.Request, no *Rejection) bool {
	defer srv.http.explaining.Add(-1)
	if srv.http.explaining.Add(1) > maxExplaining || !srv.group.Track() {
		return false
	}
	defer srv.group.Untrack()
	up, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return true // the upgrader has responded
	}
	nc := up.NetConn()
	defer nc.Close()
	f := Encode(wire.ErrorFrame{Error: wire.Error{Code: wire.CloseOverload, RetryMS: uint32(no.RetryAfter) * 1000, Text: no.Text}})
	defer f.Release()
	f.b = ws.AppendClose(f.b, uint16(wire.CloseOverload), no.Text)
	_ = nc.SetDeadline(time.Now().Add(srv.limits.Linger)) // or the write fails
	if _, err := nc.Write(f.b); err == nil && halfClose(nc) {
		discard(nc) // see Conn.linger
	}
	return true
}
