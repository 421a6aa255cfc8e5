package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"ringo/api/v1"
)

const (
	// restartTime is how long a node may take to move its VMs away and to answer again.
	restartTime = 20 * time.Minute
	// rejoinTime is how long the cluster may take to be whole again after that.
	rejoinTime = 2 * time.Minute
	// proofTime is a little longer than a node takes to trust a new image.
	proofTime = 70 * time.Second
)

// On is a client for another node of the cluster, by way of this one.
func (c *Client) On(node string) *Client {
	x := *c
	x.via = node
	return &x
}

// UpdateCluster puts another image of Ringo on all nodes, one after the other. Each moves its
// VMs away, restarts, and must run well for a minute, with its lease and its vote back, before
// the next one follows. say is told how far it is. After an error the nodes that are left have their old image.
func (c *Client) UpdateCluster(ctx context.Context, image []byte, say func(format string, args ...any)) error {
	x, err := Get[v1.Cluster](ctx, c, "/v1/cluster")
	if err != nil {
		return err
	}
	nodes := slices.DeleteFunc(slices.Clone(x.Members), func(m v1.Member) bool { return m.Witness })
	for _, m := range nodes {
		if m.Problem != "" {
			return fmt.Errorf("node %s: %s; all nodes must be there, so that VMs can move", m.Name, m.Problem)
		}
	}
	if why := unready(&x, 0); why != "" {
		return fmt.Errorf("%s; a restart could take the cluster's quorum", why)
	}
	// The one that this client is connected to is the last.
	slices.SortStableFunc(nodes, func(a, b v1.Member) int {
		switch x.Self {
		case a.Name:
			return 1
		case b.Name:
			return -1
		}
		return 0
	})
	for _, m := range nodes {
		n := c
		if m.Name != x.Self {
			n = c.On(m.Name)
		}
		if err := n.renew(ctx, image, func(text string) { say("%s: %s", m.Name, text) }); err != nil {
			return fmt.Errorf("node %s: %w", m.Name, err)
		}
		// The node is asked itself: an older one does not pass on all that it reports.
		if err := n.rejoined(ctx, voters(&x)); err != nil {
			return fmt.Errorf("node %s runs the new image, and the cluster is not whole again: %w", m.Name, err)
		}
	}
	return nil
}

// rejoined waits until the cluster can stand the restart of another node.
func (c *Client) rejoined(ctx context.Context, votes int) error {
	for end := time.Now().Add(rejoinTime); ; {
		x, err := Get[v1.Cluster](ctx, c, "/v1/cluster")
		if err == nil {
			why := unready(&x, votes)
			if why == "" {
				return nil
			}
			err = errors.New(why)
		}
		if time.Now().After(end) {
			return err
		}
		select {
		case <-time.After(time.Second):
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// unready says why a cluster that should have so many voters is not whole; empty if it is.
func unready(x *v1.Cluster, votes int) string {
	for _, m := range x.Members {
		if problems := slices.DeleteFunc(append([]string{m.Problem}, m.Health.Cluster...), func(p string) bool { return p == "" }); len(problems) > 0 {
			return "node " + m.Name + ": " + problems[0]
		}
	}
	if n := voters(x); n < votes || len(x.Members) == 0 {
		return fmt.Sprintf("%d nodes vote, and %d did before", n, votes)
	}
	return ""
}

func voters(x *v1.Cluster) (n int) {
	for _, m := range x.Members {
		if m.Votes {
			n++
		}
	}
	return n
}

// renew has one node run another image.
func (c *Client) renew(ctx context.Context, image []byte, say func(string)) error {
	before, err := Get[v1.Node](ctx, c, "/v1/node")
	if err != nil {
		return err
	}
	if err := c.Send(ctx, http.MethodPost, "/v1/node/update", bytes.NewReader(image), int64(len(image)), nil); err != nil {
		return err
	}
	say("moves its VMs away and restarts")
	if err := c.Do(ctx, http.MethodPost, "/v1/node/restart", before.Version, nil, nil); err != nil {
		return err
	}
	now, err := c.next(ctx, before.Version)
	if err != nil {
		return err
	}
	if now.Slot == before.Slot {
		return fmt.Errorf("it has started its old image again; its log says more")
	}
	say("runs the new image")
	select {
	case <-time.After(proofTime):
	case <-ctx.Done():
		return ctx.Err()
	}
	if still, err := Get[v1.Node](ctx, c, "/v1/node"); err != nil || still.Version != now.Version {
		return fmt.Errorf("the new image did not run well for a minute; the node goes back to its old one")
	}
	return nil
}

// next waits for another start of the node.
func (c *Client) next(ctx context.Context, last string) (v1.Node, error) {
	ctx, cancel := context.WithTimeout(ctx, restartTime)
	defer cancel()
	for {
		ask, end := context.WithTimeout(ctx, 5*time.Second)
		n, err := Get[v1.Node](ask, c, "/v1/node")
		end()
		if err == nil && n.Version != last {
			return n, nil
		}
		select {
		case <-ctx.Done():
			return n, fmt.Errorf("it has not come back: %w", ctx.Err())
		case <-time.After(300 * time.Millisecond):
		}
	}
}
