package client

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"ringo/api/rolling"
	v1 "ringo/api/v1"
	"ringo/internal/wait"
)

// On returns a client whose requests are forwarded to another node of the
// cluster.
func (c *Client) On(node string) *Client {
	x := *c
	x.via = node
	return &x
}

// WithSignature returns a client that sends a signature with each image of Ringo: in Node.Update, Node.Install,
// Cluster.StartUpdate and UpdateCluster. keys.Folder.SignImages makes one.
func (c *Client) WithSignature(signature string) *Client {
	x := *c
	x.signature = signature
	return &x
}

// UpdateCluster installs another image of Ringo on all nodes, one after the
// other. Each node migrates its VMs away and restarts. The next node follows
// once the previous one has run well for a minute, and has its lease and its
// vote back. say is called for each step. After an error, or when ctx ends, the
// remaining nodes keep their old image.
//
// The connected node is updated last. It coordinates the update if it can.
// Otherwise this client does.
func (c *Client) UpdateCluster(ctx context.Context, image []byte, say func(format string, args ...any)) error {
	return c.updateCluster(ctx, image, false, say)
}

// UpdateClusterLive is UpdateCluster, but each node restarts under its running VMs. Only one that cannot is drained.
func (c *Client) UpdateClusterLive(ctx context.Context, image []byte, say func(format string, args ...any)) error {
	return c.updateCluster(ctx, image, true, say)
}

func (c *Client) updateCluster(ctx context.Context, image []byte, live bool, say func(format string, args ...any)) error {
	x, err := rolling.Within(ctx, rolling.CallTimeout, c.Cluster().Get)
	if err != nil {
		return err
	}
	report := func(step string) { say("%s", step) }
	plan, err := rolling.NewPlan(&x, report)
	if err != nil {
		return err
	}
	plan.Live = live
	if x.CanUpdate && (x.CanUpdateLive || !live) && c.via == "" { // a released node in between would refuse so large a body
		return c.delegateUpdate(ctx, plan, x.Self, image, report)
	}
	for _, name := range plan.Others {
		if err := plan.Update(ctx, name, c.On(name).Rolling(), image); err != nil {
			return err
		}
	}
	return plan.Update(ctx, x.Self, c.Rolling(), image)
}

// delegateUpdate has the node self coordinate the update. That node cannot
// verify its own restart, so this client does.
func (c *Client) delegateUpdate(ctx context.Context, plan *rolling.Plan, self string, image []byte, report func(string)) error {
	before, err := rolling.Within(ctx, rolling.CallTimeout, c.Node().Get)
	if err != nil {
		return err
	}
	t, err := rolling.Within(ctx, rolling.InstallTimeout, func(ctx context.Context) (v1.Task, error) {
		if plan.Live {
			return c.Cluster().StartLiveUpdate(ctx, bytes.NewReader(image), int64(len(image)))
		}
		return c.Cluster().StartUpdate(ctx, bytes.NewReader(image), int64(len(image)))
	})
	if err != nil {
		return err
	}
	if err := c.followUpdate(ctx, t.ID, self, &before, report); err != nil {
		if ctx.Err() != nil {
			last, cancel := context.WithTimeout(context.WithoutCancel(ctx), dialTime)
			defer cancel()
			err = errors.Join(err, c.Tasks().Cancel(last, t.ID))
		}
		return err
	}
	return plan.Verify(ctx, self, c.Rolling(), &before)
}

// followUpdate reports the steps of the task id, until the coordinator self has restarted.
func (c *Client) followUpdate(ctx context.Context, id, self string, before *v1.Node, report func(string)) error {
	for step, heard := "", time.Now(); wait.Sleep(ctx, rolling.PollInterval); {
		n, err := rolling.Poll(ctx, c.Rolling())
		last := rolling.RestartStep(self)
		if step == rolling.LiveStep(self) || err == nil && n.LiveStart != nil && n.Version != before.Version {
			last = rolling.LiveStep(self)
		}
		var refusal *v1.Error
		switch {
		case errors.As(err, &refusal) && refusal.Status == http.StatusUnauthorized:
			return err
		case err != nil && time.Since(heard) <= rolling.RestartTimeout:
			continue
		case err != nil && step == last:
			return fmt.Errorf("node %s: it has not come back: %w", self, err)
		case err != nil:
			return fmt.Errorf("node %s does not answer, and may still be updating the cluster: %w", self, err)
		case n.Version != before.Version && step == last:
			return nil
		case n.Version != before.Version && n.Slot == before.Slot:
			return fmt.Errorf("node %s has restarted with its old image, which has ended the update; its log says more", self)
		case n.Version != before.Version:
			report(last)
			return nil
		case n.Update == nil || n.Update.Task != id:
			_, err := rolling.Within(ctx, rolling.CallTimeout, func(ctx context.Context) (any, error) { return nil, c.Wait(ctx, id, nil) })
			return err // the task has failed
		case n.Update.Step != step:
			step = n.Update.Step
			report(step)
		}
		heard = time.Now()
	}
	return ctx.Err()
}

// Rolling returns the calls by which a rolling update installs an image on the node, restarts it, and watches it.
func (c *Client) Rolling() rolling.Node { return rollingNode{c} }

// AwaitLiveStart follows the task of Node.RestartLive. It returns the node once that has restarted, or the task's error.
func (n Node) AwaitLiveStart(ctx context.Context, version, task string) (v1.Node, error) {
	return rolling.AwaitLiveStart(ctx, rollingNode(n), version, task)
}

type rollingNode struct{ c *Client }

// Status implements rolling.Node.
func (n rollingNode) Status(ctx context.Context) (v1.Node, error) { return n.c.Node().Get(ctx) }

// Cluster implements rolling.Node.
func (n rollingNode) Cluster(ctx context.Context) (v1.Cluster, error) { return n.c.Cluster().Get(ctx) }

// Install implements rolling.Node.
func (n rollingNode) Install(ctx context.Context, image []byte) error {
	return n.c.Node().Update(ctx, bytes.NewReader(image), int64(len(image)))
}

// Restart implements rolling.Node.
func (n rollingNode) Restart(ctx context.Context, version string) error {
	_, err := n.c.Node().Restart(ctx, version)
	return err
}

// CheckLive implements rolling.LiveNode.
func (n rollingNode) CheckLive(ctx context.Context) (v1.LiveCheck, error) {
	return n.c.Node().CheckLive(ctx)
}

// RestartLive implements rolling.LiveNode.
func (n rollingNode) RestartLive(ctx context.Context, version string) (v1.Task, error) {
	return n.c.Node().RestartLive(ctx, version)
}

// Task implements rolling.LiveNode.
func (n rollingNode) Task(ctx context.Context, id string) (v1.Task, error) {
	return Get[v1.Task](ctx, n.c, "/v1/tasks/"+id)
}
