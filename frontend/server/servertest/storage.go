package servertest

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/frontend/server"
	"ringo/node"
	"ringo/node/storage/hostdisk"
	"ringo/storage/iscsi/memtarget"
	"ringo/storage/nfs/memserver"
	"ringo/storage/ram"
	"ringo/testkit/memnet"
	"ringo/testkit/zeroed"
)

// lunSize is the size of each LUN and of each node's disk "data", in bytes.
const lunSize = 96 << 20

// sans are the names of the SANs of a Rack, and of their sites.
var sans = []string{"east", "west"}

// Rack is a cluster with storage for cluster pools: the LUNs east/1 and west/1, and the disk "data" in
// each node.
type Rack struct {
	Nodes   []*Site
	Targets map[string]*memtarget.Target // by SAN
	Serve   func(*server.Config)         // changes the servers of the nodes that are added

	wires   map[string]*memnet.Network // by node
	portals map[[2]string]int          // the target's number of the portal, by node and SAN
	opened  map[string]int             // portals, by SAN
}

// NewRack makes the targets, and has AddCluster use them.
func (i *Installation) NewRack() *Rack {
	r := &Rack{Serve: func(*server.Config) {}, Targets: map[string]*memtarget.Target{}, wires: map[string]*memnet.Network{}, portals: map[[2]string]int{}, opened: map[string]int{}}
	i.More = "san:\n"
	for _, san := range sans {
		t := &memtarget.Target{Name: "iqn.2026-01.org.example:" + san, Unit: memtarget.NewUnitOf(zeroed.Bytes(i.t, lunSize))}
		t.Unit.Serial = fmt.Sprint("memory-", len(r.Targets)) // its last character makes the WWN
		i.t.Cleanup(t.Close)
		r.Targets[san] = t
		i.More += fmt.Sprintf("  - {name: %s, portals: %q, target: %q, site: %[1]s}\n", san, portalOf(san), t.Name)
	}
	return r
}

func portalOf(san string) string { return fmt.Sprintf("10.1.0.%d:3260", 2+slices.Index(sans, san)) }

// AddCluster makes a cluster of new nodes that reach all SANs, and appends them to r.Nodes.
func (r *Rack) AddCluster(i *Installation, names ...string) []*Site {
	t, first, customize := i.t, len(r.Nodes), i.Customize
	t.Helper()
	for _, name := range names {
		r.wires[name] = new(memnet.Network)
		i.Customize = func(h *node.Host) {
			if customize != nil {
				customize(h)
			}
			h.DialSAN = r.wires[name].Dial
			h.Disks = append(h.Disks, hostdisk.Disk{Name: "data", Disk: ram.NewBytes(zeroed.Bytes(t, lunSize), false)})
		}
		for _, san := range sans {
			r.Connect(name, san)
		}
		s := i.AddMember(name, r.Serve)
		r.Nodes = append(r.Nodes, s)
		if name == names[0] {
			require.NoError(t, s.As("ann").Cluster().Create(t.Context(), name+"-cluster"))
		} else {
			require.NoError(t, s.As("ann").Cluster().Join(t.Context(), r.Nodes[first].Address))
		}
	}
	i.Customize = nil
	require.Eventually(t, func() bool {
		return !slices.ContainsFunc(r.Nodes[first].Cluster(t).Members, func(m v1.Member) bool { return m.Problem != "" || m.Health.NotReady })
	}, time.Minute, 100*time.Millisecond)
	return r.Nodes[first:]
}

// Connect gives a node its path to a SAN.
func (r *Rack) Connect(node, san string) {
	r.Targets[san].Serve(r.wires[node].Listen(portalOf(san)))
	r.portals[[2]string{node, san}] = r.opened[san]
	r.opened[san]++
}

// Disconnect takes it away.
func (r *Rack) Disconnect(node, san string) { r.Targets[san].Shut(r.portals[[2]string{node, san}]) }

// NASAddress is where the nodes reach the server of AddNAS.
const NASAddress = "192.0.2.9"

// AddNAS starts an NFS server that the rack's current nodes can reach. By
// default it exports /vms.
func (r *Rack) AddNAS(t *testing.T, o memserver.Options) *memserver.Server {
	if o.Exports == nil {
		o.Exports = []memserver.Export{{Path: "/vms"}}
	}
	nas := memserver.New(o)
	t.Cleanup(nas.Close)
	for _, wire := range r.wires {
		nas.Serve(wire.Listen(NASAddress + ":2049"))
	}
	return nas
}

// DelaySANs sets the one-way delay between the rack's current nodes and the SANs.
func (r *Rack) DelaySANs(d time.Duration) {
	for _, wire := range r.wires {
		for _, san := range sans {
			host, _, _ := strings.Cut(portalOf(san), ":")
			wire.SetDelay("anonymous", host, d)
		}
	}
}
