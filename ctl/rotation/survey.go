package rotation

import (
	"context"
	"errors"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
)

// requestTimeout is how long a node may take to describe its cluster's keys, or to store its own.
const requestTimeout = 20 * time.Second

// Node is a node or witness of the installation.
type Node struct {
	v1.NodeKeys
	entry     string // the node with an address that answers for it; empty if none does
	clustered bool
}

// Nodes asks all nodes for their keys: the nodes with a known address, the
// members of their clusters, and the nodes for which the folder has made keys.
func (r *Rotator) Nodes(ctx context.Context) ([]Node, error) {
	credentials, err := keys.ReadCredentials(r.Folder.Path)
	if err != nil {
		return nil, err
	}
	known, err := r.Folder.Nodes()
	if err != nil {
		return nil, err
	}
	entries := slices.Sorted(maps.Keys(r.Addresses))
	answers := make([][]Node, len(entries))
	var asking sync.WaitGroup
	for i, name := range entries {
		asking.Go(func() { answers[i] = r.ask(ctx, credentials, name) })
	}
	asking.Wait()
	nodes := map[string]Node{}
	for _, n := range slices.Concat(answers...) {
		if have, ok := nodes[n.Node]; !ok || n.rank() > have.rank() {
			nodes[n.Node] = n
		}
	}
	for _, name := range known {
		if _, ok := nodes[name]; !ok {
			nodes[name] = Node{Node: name, Problem: "it has no context, and is in no cluster that answers"}
		}
	}
	var all []Node
	for _, name := range slices.Sorted(maps.Keys(nodes)) {
		all = append(all, nodes[name])
	}
	return all, ctx.Err()
}

// rank orders the reports about one node: an answer before a failure, and then its own before another's.
func (n *Node) rank() (rank int) {
	if n.Problem == "" {
		rank += 2
	}
	if n.direct() {
		rank++
	}
	return rank
}

func (n *Node) direct() bool { return n.entry == n.Node }

// ask returns what a node with an address says of itself, and then of the other members of its cluster.
func (r *Rotator) ask(ctx context.Context, credentials *keys.Credentials, name string) []Node {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	c := r.connect(credentials, name, "")
	defer c.Close()
	all, err := c.Access().Keys(ctx)
	if err == nil && (len(all) == 0 || all[0].Node != name) {
		err = errors.New("it has answered for another node")
	}
	if err != nil {
		failed := v1.NodeKeys{Node: name, Problem: err.Error()}
		if refusal, ok := errors.AsType[*v1.Error](err); ok && refusal.Status == http.StatusNotFound {
			failed.Outdated, failed.Problem = true, "its version cannot rotate keys"
		}
		return []Node{{NodeKeys: failed, entry: name}}
	}
	var nodes []Node
	for _, k := range all {
		nodes = append(nodes, Node{k, name, len(all) > 1})
	}
	return nodes
}

func (r *Rotator) connect(credentials *keys.Credentials, entry, via string) *client.Client {
	c := client.ConfigOf(credentials)
	c.Address = r.Addresses[entry]
	c.Node = entry
	c.Via = via
	c.Dial = r.Dial
	return client.New(c)
}

// update gives a node the folder's keys.
func (r *Rotator) update(ctx context.Context, credentials *keys.Credentials, n *Node) error {
	u, err := r.Folder.Update(n.NodeKeys)
	if err != nil {
		return err
	}
	via := n.Node
	if n.direct() || n.Witness {
		via = ""
	}
	c := r.connect(credentials, n.entry, via)
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	now, err := c.Access().UpdateKeys(ctx, n.Node, u)
	if err == nil {
		now.Node = n.Node
		n.NodeKeys = now
	}
	return err
}
