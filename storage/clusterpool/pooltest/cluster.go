package pooltest

import (
	"cmp"
	"context"
	"net"
	"sync"

	"ringo/internal/release"
	"ringo/memory/budget"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/unlock"
	"ringo/testkit/memnet"
)

// Config describes a cluster. Only Open is required.
type Config struct {
	ID uint64
	// Open is clusterpool.Env.Open for a node, such as Storage.Open.
	Open       func(ctx context.Context, node string, l *catalog.LUN, instance int) (block.Registry, func() error, error)
	ResyncRate uint64 // bytes a second; 0: 1 GiB
	Level      func() release.Level
	// Unlock returns clusterpool.Env.Unlock for a node. It may be nil.
	Unlock func(node string) unlock.Sources
	Logf   func(format string, args ...any)
}

// Cluster is nodes that share a log.
type Cluster struct {
	Log     *Log
	Network *Network
	config  Config

	mu    sync.Mutex // protects nodes
	nodes []*Node    // of all starts
}

// Node is one start of a node.
type Node struct {
	*clusterpool.Manager
	Name     string
	View     *View
	Account  *budget.Account // has the memory of its volumes
	host     *memnet.Host
	listener net.Listener
}

// New returns a cluster without nodes.
func New(c Config) *Cluster {
	c.ID, c.ResyncRate = cmp.Or(c.ID, 0xc1), cmp.Or(c.ResyncRate, 1<<30)
	if c.Logf == nil {
		c.Logf = func(string, ...any) {}
	}
	return &Cluster{Log: NewLog(), Network: newNetwork(), config: c}
}

// Start starts a node. Its last start, if any, has been stopped.
func (c *Cluster) Start(name, site string) *Node {
	host, dial := c.Network.start(name)
	n := &Node{Name: name, View: c.Log.Enter(name), Account: budget.Fixed(1 << 40), host: host, listener: host.Listen(poolPort)}
	logf := func(format string, args ...any) { c.config.Logf(name+": "+format, args...) }
	var sources unlock.Sources
	if c.config.Unlock != nil {
		sources = c.config.Unlock(name)
	}
	n.Manager = clusterpool.NewManager(clusterpool.Env{
		Node: name, Site: site, Cluster: c.config.ID, Log: n.View, Dial: dial, Account: n.Account, Infof: logf, Warnf: logf,
		Open: func(ctx context.Context, l *catalog.LUN, instance int) (block.Registry, func() error, error) {
			return c.config.Open(ctx, name, l, instance)
		},
		Unlock:     sources,
		Level:      c.config.Level,
		CheckEmpty: func(block.Disk) error { return nil },
		ResyncRate: func() uint64 { return c.config.ResyncRate },
	})
	go n.accept()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.nodes = append(c.nodes, n)
	return n
}

// accept serves the node's peers until Stop.
func (n *Node) accept() {
	for {
		conn, err := n.listener.Accept()
		if err != nil {
			return
		}
		peer, _, _ := net.SplitHostPort(conn.RemoteAddr().String())
		go func() { _ = n.Serve(peer, conn) }() // every connection ends with an error
	}
}

// Stop ends a node without a word to the log or to its peers. The caller closes its open volumes
// afterwards. For a power cut, Storage.PowerCut comes first.
func (n *Node) Stop() {
	n.View.End()
	n.host.Halt()
	_ = n.listener.Close()
	n.Close()
}

// Close stops all nodes.
func (c *Cluster) Close() {
	c.mu.Lock()
	nodes := c.nodes
	c.mu.Unlock()
	for _, n := range nodes {
		n.Stop()
	}
}
