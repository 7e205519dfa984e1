package daemon

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/limpet-games/limpet/directory"
	"github.com/limpet-games/limpet/internal/base/cluster/history"
	"github.com/limpet-games/limpet/internal/base/sys/version"
	"github.com/limpet-games/limpet/internal/node/keyring"
)

// discoveryPeriod is the time after startup in which newly seen nodes are assumed to have been there already.
const discoveryPeriod = 10 * time.Second

// watchNodes records the nodes that join and leave. A node that crashes loses its own history, so the others record the
// event.
func (c *Cluster) watchNodes(ctx context.Context) error {
	if c.restarted {
		c.History.Add(history.Event{What: history.Restart, Text: "restarted in place with build " + version.Build()})
	} else {
		c.History.Add(history.Event{What: history.NodeJoined, Text: "started with build " + version.Build()})
	}
	for before := c.Members.View(); ; {
		changed := c.Members.Changed()
		now := c.Members.View()
		c.learnPreviousBuild(now)
		for _, n := range now.Nodes {
			switch was := before.Node(n.ID); {
			case n.ID == c.ID:
			case was != nil && was.Build != n.Build:
				c.recordNode(history.Restart, n, "now runs build "+n.Build)
			case was == nil && time.Since(c.Began) > discoveryPeriod:
				c.recordNode(history.NodeJoined, n, "joined the cluster")
			}
		}
		for _, n := range before.Nodes {
			if now.Node(n.ID) == nil {
				c.recordDeparture(n)
			}
		}
		before = now
		select {
		case <-ctx.Done():
			c.History.EndLag() // for the log
			return nil
		case <-changed:
		}
	}
}

func (c *Cluster) recordDeparture(n *directory.Node) {
	switch {
	case c.Members.Ended(n.ID):
		c.recordNode(history.NodeEnded, n, "left the cluster")
	case c.Members.Removed(n.ID):
		c.recordNode(history.NodeLost, n, "crashed: its process exited without leaving the cluster")
	default:
		c.recordNode(history.NodeLost, n, "is unresponsive: it crashed, hangs or is unreachable")
	}
}

func (c *Cluster) recordNode(what history.What, n *directory.Node, text string) {
	c.History.Add(history.Event{What: what, Node: n.ID.Name(), Text: text})
}

// recordSecrets records a change of the cluster secrets.
func (c *Cluster) recordSecrets([]keyring.Keys) {
	c.History.Add(history.Event{What: history.Secrets,
		Text: "accepts the secrets " + strings.Join(c.Keys.IDs(), ", ") + ", and uses the first"})
}

// logEvent logs an event with the fields that it has in the admin API. A lag episode is logged when it is over, so its
// time becomes "began".
func (c *Cluster) logEvent(e history.Event) {
	line := c.Log.Log().Str("level", "info").Str("event", string(e.What))
	for _, f := range [...][2]string{{"node", e.Node}, {"room", e.Room}, {"user", e.User}, {"conn", e.Conn},
		{"operator", e.Operator}, {"cause", string(e.Cause)}} {
		if f[1] != "" {
			line.Str(f[0], f[1])
		}
	}
	if e.Member != 0 {
		line.Uint64("member", e.Member)
	}
	switch e.What {
	case history.Lag:
		line.Time("began", e.Time.UTC()).Float64("seconds", e.Seconds).Float64("worst_ms", e.WorstMS)
	case history.RoundTrip:
		line.Float64("rtt_ms", e.RTTMS).Float64("worst_ms", e.WorstMS)
	}
	line.Msg(e.Sentence())
}

// saveHistory writes the history to an unlinked file, in shared memory if possible, and returns a descriptor that
// survives exec.
func (c *Cluster) saveHistory() (fd int, err error) {
	f, err := os.CreateTemp("/dev/shm", "limpet-history-")
	if err != nil {
		f, err = os.CreateTemp("", "limpet-history-")
	}
	if err != nil {
		return 0, fmt.Errorf("save history: %w", err)
	}
	defer f.Close()
	if err := errors.Join(os.Remove(f.Name()), c.History.Save(f)); err != nil {
		return 0, fmt.Errorf("save history: %w", err)
	}
	if _, err := f.Seek(0, io.SeekStart); err != nil {
		return 0, fmt.Errorf("save history: %w", err)
	}
	return keepAcrossExec(f.Fd())
}

// inheritHistory loads the predecessor's history, if there is one.
func (c *Cluster) inheritHistory(in *Inheritance) {
	if in == nil || in.History == 0 {
		return
	}
	f := os.NewFile(uintptr(in.History), "history")
	defer f.Close()
	if err := c.History.Load(bufio.NewReader(f)); err != nil {
		c.Log.Warn().Err(err).Msg("cannot load the previous process's history")
	}
}

// openHistoryFile loads the history of the node's last process, unless that process has handed it over.
func (c *Cluster) openHistoryFile(settings ClusterFlags, inherited bool) {
	if settings.HistoryDir == "" {
		return
	}
	c.historyFile = &history.File{Path: filepath.Join(settings.HistoryDir, url.QueryEscape(settings.Name)+".history"), Log: c.History}
	if inherited {
		return
	}
	if err := c.historyFile.Load(); err != nil {
		c.Log.Warn().Err(err).Msg("cannot load the previous process's history")
	}
}

func (c *Cluster) keepHistory(ctx context.Context) error {
	c.historyFile.Run(ctx, func(err error) { c.Log.Warn().Err(err).Msg("cannot save the history") })
	return nil
}
