package control

import (
	"context"

	v1 "ringo/api/v1"
	"ringo/control/outbound"
	"ringo/control/replica"
)

// newReplicas connects the replicas to the other parts.
func (c *Control) newReplicas(e *env, dial outbound.Dialer) *replica.Manager {
	m := replica.New(replica.Env{
		Self: e.keys.Name, Node: e.node, Tables: c.Tables, Tasks: e.local.Tasks, Events: e.local.Events, Heap: e.local.Heap, Dial: dial,
		Secret: c.Secrets.Value, Members: e.otherNodes, IsRunning: e.isRunning,
		DefineVM: func(r v1.RestoreVM) error {
			_, err := c.Settings.RestoreVM(context.Background(), r) // only a replacement waits, or has notes
			return err
		},
		Answers: func(ctx context.Context, node string) bool {
			ctx, cancel := context.WithTimeout(ctx, peerTimeout)
			defer cancel()
			_, err := e.peers.API(e.systemUser(), node).Replicas(ctx)
			return err == nil
		},
		DeleteVM: func(ctx context.Context, name string) error {
			defer e.local.lockVM(name)()
			return c.Settings.deleteVM(ctx, name, nil)
		},
	})
	c.Secrets.needs = append(c.Secrets.needs, m.Using)
	c.Host.replicas, c.Settings.replicas = m, m
	e.local.Volumes.SetReplicas(m.Owner)
	return m
}
