package dev

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/limpet-games/limpet/internal/base/sys/version"
)

// report waits until all nodes are ready, prints the banner and, with Watch, reloads the game until ctx is done.
func (c *Cluster) report(ctx context.Context) error {
	if err := c.writeState(false); err != nil {
		return err
	}
	begun := time.Now()
	if !c.waitReady(ctx) {
		return nil
	}
	if err := c.writeState(true); err != nil {
		return err
	}
	c.out.Print(c.banner(time.Since(begun)))
	c.printFindings() // last, or the banner would push them off the screen
	if c.cfg.Watch {
		c.watch(ctx)
	}
	<-ctx.Done()
	c.out.Print("\nStopping; saving rooms to " + c.store() + "\n")
	return nil
}

// slowStart is the interval between reports of the nodes that are not ready yet.
const slowStart = 10 * time.Second

// waitReady polls until all nodes are ready. It returns false if ctx is done first.
func (c *Cluster) waitReady(ctx context.Context) bool {
	client := readinessClient()
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	complain := time.After(slowStart)
	for {
		waiting := c.notReady(ctx, client)
		if len(waiting) == 0 {
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-complain:
			c.out.Event("dev", "still waiting for %s; logs are in %s", strings.Join(waiting, ", "), c.path("logs"))
			complain = time.After(slowStart)
		case <-poll.C:
		}
	}
}

func (c *Cluster) notReady(ctx context.Context, client *http.Client) (names []string) {
	for _, ch := range c.children() {
		if !ch.ready(ctx, client) {
			names = append(names, ch.Name)
		}
	}
	return names
}

func readinessClient() *http.Client {
	return &http.Client{Timeout: time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
}

// ready reports whether the node is ready. Its settings are then valid, so it is restarted after any later exit.
func (ch *child) ready(ctx context.Context, client *http.Client) bool {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+ch.ports.ops+"/readyz", nil)
	if err != nil {
		return false
	}
	resp, err := client.Do(req)
	if err != nil {
		return false
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		return false
	}
	ch.Persist()
	return true
}

// banner returns the cluster's addresses and some commands to try.
func (c *Cluster) banner(took time.Duration) string {
	var b strings.Builder
	t := c.out
	row := func(what, value string) {
		fmt.Fprintf(&b, "  %s %s\n", t.style(dim, fmt.Sprintf("%-10s", what)), value)
	}
	fmt.Fprintf(&b, "\n%s %s, ready in %.1f s\n\n", t.style(bold, "limpet dev"), version.Program(), took.Seconds())
	switch {
	case c.cfg.Pages != "":
		row("game", t.style(bold, c.demo()))
	case c.cfg.Roomd == "":
		row("demo", t.style(bold, c.demo()))
	}
	row("playground", t.style(bold, c.demo()+"playground/"))
	row("console", t.style(bold, "http://"+c.gateways[0].ports.ops+"/console/"))
	row("backends", "http://"+c.gateways[0].ports.ops+"/api/v1")
	for _, ch := range c.gateways {
		row(ch.Name, fmt.Sprintf("ws://%s  pid %d", ch.ports.players, ch.pid()))
	}
	for _, ch := range c.currentHosts() {
		row(ch.Name, fmt.Sprintf("pid %d", ch.pid()))
	}
	row("store", c.store())
	row("logs", c.path("logs"))
	fmt.Fprintf(&b, "\nTry\n")
	tries := c.suggestions()
	width := 0
	for _, s := range tries {
		width = max(width, len(s[0]))
	}
	for _, s := range tries {
		fmt.Fprintf(&b, "  %-*s  %s\n", width, s[0], t.style(dim, s[1]))
	}
	if c.cfg.Watch {
		fmt.Fprintf(&b, "\nHot reload is on: changes to %s take effect when you save.", c.cfg.Roomd)
	}
	if !c.cfg.Latency.IsZero() {
		fmt.Fprintf(&b, "\n%s: players' round trips take %v longer.", t.style(bold, "Latency is on"), c.cfg.Latency)
	}
	fmt.Fprintf(&b, "\nPress Ctrl-C to stop.\n\n")
	return b.String()
}

func (c *Cluster) suggestions() [][2]string {
	room := "chat/lobby"
	if c.cfg.Roomd != "" {
		room = "KIND/ROOM"
	}
	data, host := c.dataFlag(), c.currentHosts()[0]
	if c.cfg.Debug {
		return [][2]string{{fmt.Sprintf("dlv attach %d", host.pid()), "debug the rooms; pauses do not time out"}}
	}
	tries := [][2]string{
		{c.cfg.Command + " join " + joinGateway(c, data) + room, "each line you type is one input"},
		{c.cfg.Command + " ps" + data, "show the nodes and rooms"},
		{killCommand(host.pid()), host.Name + " crashes; its rooms fail over"},
	}
	if c.cfg.Roomd == "" && c.cfg.Pages == "" {
		tries = append([][2]string{{"open the demo in two windows", "and press its buttons"}}, tries...)
	}
	return tries
}

// dataFlag returns the flag that commands need to find a non-default cluster.
func (c *Cluster) dataFlag() string {
	switch d, err := DefaultData(); {
	case err != nil || d == c.cfg.Data:
		return ""
	case strings.Contains(c.cfg.Data, " "):
		return ` --data "` + c.cfg.Data + `"`
	}
	return " --data " + c.cfg.Data
}

// joinGateway returns the flag that limpet join needs to find a non-default cluster.
func joinGateway(c *Cluster, data string) string {
	if data == "" {
		return ""
	}
	return "--gateway ws://" + c.gateways[0].ports.players + " "
}
