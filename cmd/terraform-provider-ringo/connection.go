package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"time"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
)

const (
	probeTimeout = 15 * time.Second
	pollInterval = 250 * time.Millisecond
	// staleRetries is how often a change is tried whose object others change at the same time.
	staleRetries = 20
)

// connection reaches all nodes of a cluster through the first configured one that answers.
type connection struct {
	candidates      []client.Config
	shutdownTimeout time.Duration
	allowRestart    bool

	mu      sync.Mutex
	entry   client.Config
	clients map[string]*client.Client // by node; nil until connect has succeeded
}

// connect chooses the node to talk to, once.
func (c *connection) connect(ctx context.Context) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.clients != nil {
		return nil
	}
	var failures []error
	for _, config := range c.candidates {
		api := client.New(config)
		limited, cancel := context.WithTimeout(ctx, probeTimeout)
		_, err := api.Node().Get(limited)
		cancel()
		if err == nil {
			c.entry, c.clients = config, map[string]*client.Client{config.Node: api}
			return nil
		}
		failures = append(failures, fmt.Errorf("node %s: %w", config.Node, err))
	}
	return errors.Join(failures...)
}

// self is the name of the connected node.
func (c *connection) self() string { return c.entry.Node }

// on returns a client whose requests a node answers; without a name the connected one.
func (c *connection) on(node string) *client.Client {
	c.mu.Lock()
	defer c.mu.Unlock()
	if node == "" {
		node = c.self()
	}
	if c.clients[node] == nil {
		config := c.entry
		config.Via = node
		c.clients[node] = client.New(config)
	}
	return c.clients[node]
}

// cluster returns the connected node's cluster. For a standalone node it
// returns a cluster with one member and no VMs.
func (c *connection) cluster(ctx context.Context) (v1.Cluster, error) {
	all, err := c.on("").Cluster().Get(ctx)
	if inNoCluster(err) {
		return v1.Cluster{Members: []v1.Member{{Name: c.self()}}}, nil
	}
	all.Members = slices.DeleteFunc(all.Members, func(m v1.Member) bool { return m.Witness })
	return all, err
}

// checkAbsent fails unless it is certain that something that was last seen on a node exists no more.
// Otherwise a plan would create it a second time.
func checkAbsent(all v1.Cluster, lastNode string) error {
	if lastNode != "" && !slices.ContainsFunc(all.Members, func(m v1.Member) bool { return m.Name == lastNode }) {
		return fmt.Errorf("it was on the node %s, which the provider does not reach; correct the provider's nodes, or remove the resource from the state", lastNode)
	}
	for _, m := range all.Members {
		if m.Problem != "" {
			return fmt.Errorf("it may be on the node %s, which does not answer: %s", m.Name, m.Problem)
		}
	}
	return nil
}

func hasStatus(err error, status ...int) bool {
	e, ok := errors.AsType[*v1.Error](err)
	return ok && slices.Contains(status, e.Status)
}

func notFound(err error) bool { return hasStatus(err, http.StatusNotFound) }

func inNoCluster(err error) bool {
	return hasStatus(err, http.StatusNotFound, http.StatusNotImplemented)
}

// retryStale repeats a read and the change that is based on it while the version read is outdated.
func retryStale(ctx context.Context, change func() error) error {
	for try := 1; ; try++ {
		if err := change(); try == staleRetries || !hasStatus(err, http.StatusPreconditionFailed) || !wait.Sleep(ctx, pollInterval) {
			return err
		}
	}
}

// poll asks until the answer is yes, an error, or the time is over.
func poll(ctx context.Context, limit time.Duration, done func() (bool, error)) (bool, error) {
	for end := time.Now().Add(limit); ; {
		if ok, err := done(); ok || err != nil || !time.Now().Before(end) {
			return ok, err
		}
		if !wait.Sleep(ctx, pollInterval) {
			return false, ctx.Err()
		}
	}
}
