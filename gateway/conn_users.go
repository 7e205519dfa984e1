package gateway

import (
	"hash/maphash"
	"slices"
)

// userTag is a hash of a connection's user, or of its instance if it is anonymous. It is 0 until the hello. The table keeps
// the tags in an array, in which a search takes under a nanosecond per connection. A map would cost ten
// times the memory.
type userTag uint32

var userSeed = maphash.MakeSeed()

func tagOf(user string) userTag { return userTag(maphash.String(userSeed, user)) | 1 }

func (c *conn) userTag() userTag {
	if c.id.User == "" {
		return tagOf(string(c.Instance[:]))
	}
	return tagOf(c.id.User)
}

// setUser records the user of a connection that has been greeted.
func (t *connTable) setUser(c *conn) {
	tag := c.userTag()
	t.mu.Lock()
	defer t.mu.Unlock()
	if i := int(c.index); i < len(t.open) && t.open[i] == c {
		t.users[i] = tag
	}
}

// ofUser returns a user's greeted connections.
func (t *connTable) ofUser(user string) []*conn {
	return t.tagged(tagOf(user), func(c *conn) bool { return c.id.User == user && user != "" })
}

// ofClient returns the greeted connections of the client instance that has opened c.
func (t *connTable) ofClient(c *conn) []*conn {
	return t.tagged(c.userTag(), func(other *conn) bool { return other.id.User == c.id.User && other.Instance == c.Instance })
}

// tagged returns the connections that have a tag and match.
func (t *connTable) tagged(tag userTag, match func(*conn) bool) (found []*conn) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for from := 0; ; from++ {
		i := slices.Index(t.users[from:], tag)
		if i < 0 {
			return found
		}
		if from += i; match(t.open[from]) {
			found = append(found, t.open[from])
		}
	}
}
