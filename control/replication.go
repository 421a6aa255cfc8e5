package control

import (
	"context"

	v1 "ringo/api/v1"
	"ringo/control/cluster/peers"
	"ringo/control/outbound"
	"ringo/control/replica"
	"ringo/control/replicated"
	"ringo/node/log"
)

// newReplicas connects the replicas to the other parts.
func (c *Control) newReplicas(cluster *peers.Cluster, dial outbound.Dialer) *replica.Manager {
	return replica.New(replica.Env{
		Self: cluster.Self, Node: c.Node, Tables: c.Tables, Tasks: c.Tasks, Events: c.Events, Heap: c.Heap, Dial: dial,
		Secret: c.Secrets.Value, Members: cluster.OtherNodes, IsRunning: c.VMs.IsRunning,
		DefineVM: func(r v1.RestoreVM) error {
			_, err := c.Editor.RestoreVM(context.Background(), r) // only a replacement waits, or has notes
			return err
		},
		Answers: func(ctx context.Context, node string) bool {
			ctx, cancel := context.WithTimeout(ctx, peers.Timeout)
			defer cancel()
			_, err := cluster.Peers.API(cluster.SystemUser(), node).Replicas().List(ctx)
			return err == nil
		},
		DeleteVM: c.Editor.Remove,
	})
}

// openTables returns the replicated tables that the node has stored.
func openTables(l *Local, cluster *peers.Cluster) *replicated.Tables {
	store := l.Node.Config.Store()
	text, unsealing := store.OpenTables(cluster.Users.Keys())
	t, err := replicated.Open(replicated.Config{
		Node: cluster.Self, Storage: store, Level: store.Level, Members: cluster.NodesWithTables, Send: cluster.Peers.ExchangeTables,
	}, text)
	if unsealing != nil {
		err = unsealing
	}
	if err != nil {
		l.Log.Logf(log.LevelError, "the node has no secrets until another node or a user sets them: %v", err)
	}
	return t
}
