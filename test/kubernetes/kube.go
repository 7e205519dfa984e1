//go:build linux

package main

import (
	"context"
	"encoding/json"
	"fmt"
	"log"
	"net/http"
	"strings"
	"time"

	"github.com/limpet-games/limpet/test/harness/cluster"
)

// These agree with cluster.sh.
const (
	controlPlane = "10.50.0.1" // pods reach DNS, Redis and the bucket there
	apiProxy     = "http://127.0.0.1:8001"
)

const namespace = "limpet"

// patience limits every wait. It is long, because only a hang may fail the test, and never a slow machine.
const patience = 10 * time.Minute

// await calls check until it returns nil.
func await(ctx context.Context, what string, check func() error) error {
	for late := time.Now().Add(patience); ; {
		err := check()
		if err == nil {
			return nil
		}
		if time.Now().After(late) || cluster.Sleep(ctx, time.Second) != nil {
			return fmt.Errorf("waited in vain until %s: %w", what, err)
		}
	}
}

// operate runs kubectl or helm in the game's namespace.
func operate(ctx context.Context, program string, args ...string) error {
	log.Println("$", program, strings.Join(args, " "))
	ctx, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	_, err := cluster.Output(ctx, "", append([]string{program, "--namespace", namespace}, args...)...)
	return err
}

// get decodes a resource of the API server.
func get(ctx context.Context, path string, into any) error {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, apiProxy+path, nil)
	if err != nil {
		return err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", path, resp.Status)
	}
	return json.NewDecoder(resp.Body).Decode(into)
}

type pod struct {
	name, node, ip, tag string
	isHost              bool
	ready               bool // and not terminating
	restarts            int
}

func listPods(ctx context.Context) (all []pod, err error) {
	var list struct {
		Items []struct {
			Metadata struct{ Name, DeletionTimestamp string }
			Spec     struct {
				NodeName   string
				Containers []struct{ Name, Image string }
			}
			Status struct {
				PodIP             string
				Conditions        []struct{ Type, Status string }
				ContainerStatuses []struct{ RestartCount int }
			}
		}
	}
	err = get(ctx, "/api/v1/namespaces/"+namespace+"/pods", &list)
	for _, item := range list.Items {
		container := item.Spec.Containers[0]
		p := pod{name: item.Metadata.Name, node: item.Spec.NodeName, ip: item.Status.PodIP, isHost: container.Name == "roomd"}
		_, p.tag, _ = strings.Cut(container.Image, ":")
		for _, c := range item.Status.Conditions {
			p.ready = p.ready || (c.Type == "Ready" && c.Status == "True" && item.Metadata.DeletionTimestamp == "")
		}
		for _, c := range item.Status.ContainerStatuses {
			p.restarts += c.RestartCount
		}
		all = append(all, p)
	}
	return all, err
}
