package dev

import (
	"context"
	"net/http"
	"sync"
	"time"

	"github.com/gorilla/websocket"
)

// notice is the development status that open web clients display.
type notice struct {
	Build  string `json:"build"`        // why the game does not build; "" if it does
	Rooms  string `json:"rooms"`        // which rooms can't run, and why
	Leaks  string `json:"leaks"`        // which shared fields lack a tag, a line for each
	Vet    string `json:"vet"`          // the findings of limpet vet, a line for each
	Pages  uint64 `json:"pages,string"` // changes with the files of the pages
	Resets int    `json:"anew"`         // number of room resets
}

// news pushes the current notice to open web clients. The zero value is ready to use.
type news struct {
	mu      sync.Mutex
	now     notice        // guarded by mu, as all below
	changed chan struct{} // closed when now changes; nil without waiters
	readers int
}

// maxReaders is the maximum number of subscribed web clients.
const maxReaders = 256

func (n *news) change(change func(*notice)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	before := n.now
	if change(&n.now); n.now != before && n.changed != nil {
		close(n.changed)
		n.changed = nil
	}
}

// read returns the current notice, and a channel that is closed when it changes.
func (n *news) read() (notice, <-chan struct{}) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.changed == nil {
		n.changed = make(chan struct{})
	}
	return n.now, n.changed
}

// enter adjusts the number of readers. It returns false if there would be too many.
func (n *news) enter(by int) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.readers+by > maxReaders {
		return false
	}
	n.readers += by
	return true
}

var upgrader = websocket.Upgrader{CheckOrigin: func(*http.Request) bool { return true }} // the gateway has checked it

// serve streams notices to a web client until it disconnects or ctx is done.
func (n *news) serve(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if !n.enter(1) {
		http.Error(w, "too many open web clients", http.StatusServiceUnavailable)
		return
	}
	defer n.enter(-1)
	socket, err := upgrader.Upgrade(w, r, nil)
	if err != nil {
		return // Upgrade has sent the response
	}
	defer socket.Close()
	gone := make(chan struct{})
	go func() {
		defer close(gone)
		socket.NextReader() // the client sends nothing, so this returns on disconnect
	}()
	defer func() { socket.Close(); <-gone }()
	for {
		now, changed := n.read()
		socket.SetWriteDeadline(time.Now().Add(5 * time.Second))
		if socket.WriteJSON(now) != nil {
			return
		}
		select {
		case <-changed:
		case <-gone:
			return
		case <-ctx.Done():
			return
		}
	}
}
