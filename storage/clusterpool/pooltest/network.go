package pooltest

import (
	"context"
	"net"
	"strconv"
	"sync"
	"time"

	"ringo/internal/wait"
	"ringo/testkit/memnet"
)

// poolPort is where a node serves its peers.
const poolPort = 1

// Network connects the nodes of a cluster, and other hosts such as the portals of a target. An
// address stands for its host.
type Network struct {
	net memnet.Network

	mu    sync.Mutex              // protects the fields below
	hosts map[string]*memnet.Host // the current start of each node
	cuts  map[[2]string]func()    // restores one direction of a link
}

func newNetwork() *Network {
	return &Network{net: memnet.Network{Window: memnet.Unlimited}, hosts: map[string]*memnet.Host{}, cuts: map[[2]string]func(){}}
}

// SetCut cuts the link between two hosts, or restores it.
func (n *Network) SetCut(a, b string, cut bool) {
	a, b = memnet.HostOf(a), memnet.HostOf(b)
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, link := range [][2]string{{a, b}, {b, a}} {
		if restore := n.cuts[link]; cut && restore == nil {
			n.cuts[link] = n.net.Cut(link[0], link[1])
		} else if !cut && restore != nil {
			delete(n.cuts, link)
			restore()
		}
	}
}

// SetRoundTrip sets the round trip between two hosts.
func (n *Network) SetRoundTrip(a, b string, d time.Duration) {
	n.net.SetDelay(memnet.HostOf(a), memnet.HostOf(b), d/2)
}

// Listen opens an address of a host that is not a node.
func (n *Network) Listen(address string) net.Listener { return n.net.Listen(address) }

// Dial connects a node's current start to an address.
func (n *Network) Dial(ctx context.Context, node, address string) (net.Conn, error) {
	n.mu.Lock()
	h := n.hosts[node]
	n.mu.Unlock()
	return h.Dial(ctx, "tcp", address)
}

// start boots a node's host. The function that it returns connects that host to another node.
func (n *Network) start(node string) (*memnet.Host, func(context.Context, string) (net.Conn, error)) {
	h := n.net.PowerOn(node, 0)
	n.mu.Lock()
	defer n.mu.Unlock()
	n.hosts[node] = h
	return h, func(ctx context.Context, peer string) (net.Conn, error) {
		wait.Sleep(ctx, 2*n.net.Delay(node, peer)) // the round trip of TLS
		return h.Dial(ctx, "tcp", net.JoinHostPort(peer, strconv.Itoa(poolPort)))
	}
}
