package dev

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"

	"github.com/limpet-games/limpet/internal/node/supervisor"
)

// stateFile, in the data directory, holds the State of the running cluster.
const stateFile = "dev.json"

// State holds the addresses of a running cluster, for other commands.
type State struct {
	PID      int    `json:"pid"`
	Ready    bool   `json:"ready"`
	Demo     string `json:"demo"` // its URL
	Gateways []Node `json:"gateways"`
	Hosts    []Node `json:"hosts"`
	TokenKey string `json:"token_key"` // file with the secret that signs development tokens
}

// Node is one process of a running cluster.
type Node struct {
	Name string `json:"name"`
	URL  string `json:"url,omitempty"` // for players; gateways only
	Ops  string `json:"ops"`           // URL of its operations listener
}

// DefaultData returns the data directory that is used if none is given.
func DefaultData() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", fmt.Errorf("find cache directory: %w", err)
	}
	return filepath.Join(cache, "limpet-dev"), nil
}

// ReadState reads the state of the cluster that uses the data directory, by default DefaultData.
func ReadState(data string) (State, error) {
	if data == "" {
		var err error
		if data, err = DefaultData(); err != nil {
			return State{}, err
		}
	}
	raw, err := os.ReadFile(filepath.Join(data, stateFile))
	if err != nil {
		return State{}, fmt.Errorf("read state of limpet dev: %w", err)
	}
	var s State
	if err := json.Unmarshal(raw, &s); err != nil {
		return State{}, fmt.Errorf("read state of limpet dev: %w", err)
	}
	return s, nil
}

func (c *Cluster) writeState(ready bool) error {
	s := State{PID: os.Getpid(), Ready: ready, Demo: c.demo(), TokenKey: c.path(tokenKey)}
	for _, ch := range c.gateways {
		s.Gateways = append(s.Gateways, Node{Name: ch.Name, URL: "ws://" + ch.ports.players,
			Ops: "http://" + ch.ports.ops})
	}
	for _, ch := range c.currentHosts() {
		s.Hosts = append(s.Hosts, Node{Name: ch.Name, Ops: "http://" + ch.ports.ops})
	}
	raw, err := json.MarshalIndent(s, "", "  ")
	if err != nil {
		return fmt.Errorf("encode state: %w", err)
	}
	if err := supervisor.WriteFile(c.path(stateFile), append(raw, '\n')); err != nil {
		return setup("write state: %v", supervisor.Cause(err))
	}
	return nil
}

func (c *Cluster) demo() string { return "http://" + c.gateways[0].ports.players + "/" }
