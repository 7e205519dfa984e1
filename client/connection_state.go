package client

// ConnectionState is one of the protocol's states of a connection.
type ConnectionState string

// The values of ConnectionState.
const (
	StateConnecting ConnectionState = "connecting" // there is no connection, and an attempt is running
	StateWaiting    ConnectionState = "waiting"    // there is no connection, and the next attempt is not due yet
	StateOpen       ConnectionState = "open"       // there is a connection, whose Welcome may still be on its way
	StateInDoubt    ConnectionState = "in doubt"   // the connection is silent, so the client tries another beside it
	StateMoving     ConnectionState = "moving"     // the gateway is shutting down, so the client tries another beside it
	StateClosed     ConnectionState = "closed"     // the client has stopped
)

// ConnectionState returns the state of the connection, for logs and debug displays. [Room.Status] has what to tell a player.
func (c *Client) ConnectionState() ConnectionState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state()
}

// state requires c.mu.
func (c *Client) state() ConnectionState {
	switch n := c.socket; {
	case c.life.Err() != nil:
		return StateClosed
	case n == nil && (c.isAttempting() || c.ready != nil):
		return StateConnecting
	case n == nil:
		return StateWaiting
	case n.moving:
		return StateMoving
	case n.doubted:
		return StateInDoubt
	default:
		return StateOpen
	}
}
