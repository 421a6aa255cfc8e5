package network

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/errdefs"
)

// wire is an uplink that notes the VLAN tags of a guest's probes.
type wire struct {
	ether.Link

	mu   sync.Mutex
	tags []string
}

const probeType = 0x88B5

func newWire() *wire {
	here, _ := nettest.Cable()
	return &wire{Link: here}
}

func (w *wire) nic() NIC { return NIC{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 5}, Link: w} }

func (w *wire) Send(batch []ether.Frame) int {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, f := range batch {
		if types := fmt.Sprintf("%x", f.Pieces[0][12:18]); strings.Contains(types, "88b5") {
			w.tags = append(w.tags, strings.Split(types, "88b5")[0])
		}
	}
	return len(batch)
}

func (w *wire) seen() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.tags
}

func sendProbe(from ether.Link, mac ether.MAC, tag ...byte) {
	frame := nettest.Ethernet(ether.Broadcast, mac, probeType, make([]byte, 50))
	from.Send([]ether.Frame{nettest.Frame(append(append(frame[:12:12], tag...), frame[12:]...))})
}

func TestNoFrameLeavesInTheFormerVLAN(t *testing.T) {
	const config = "networks: [{name: dmz, KEYS}, {name: own, addresses: 10.0.0.1/24, mtu: MTU}]\nvms: [{name: web, VM, nics: [{network: dmz}]}]"
	w := newWire()
	n := newNATNode(t, strings.NewReplacer("KEYS", "mtu: 1500", "MTU", "1500").Replace(config), w.nic())
	link, mac := n.plug(0)
	node := n.env.Node
	n.env.Node = func() bundle.Node { // amid the change, when the other network gets its stack
		sendProbe(link, mac)
		return node()
	}
	n.apply(strings.NewReplacer("KEYS", "uplinks: eth0, vlan: 40", "MTU", "9000").Replace(config))
	require.NotContains(t, w.seen(), "")
	sendProbe(link, mac)
	require.Contains(t, w.seen(), "81000028")
}

func TestANICStaysInTheVLANOfSharedUplinks(t *testing.T) {
	w := newWire()
	n := newNATNode(t, `networks: [{name: lan, uplinks: eth0}, {name: dmz, uplinks: eth0, vlan: 40}]
vms: [{name: web, VM, nics: [{network: dmz, vlan: 30, trunk: 10}]}]`, w.nic())
	link, mac := n.plug(0)
	sendProbe(link, mac)
	sendProbe(link, mac, 0x81, 0, 0, 10)
	require.Equal(t, []string{"81000028"}, w.seen())
	require.Contains(t, n.Problems()[0].Text, "vlan and trunk of the NIC web/0 have no effect")
}

func TestVMsDoNotFallIntoTheNodesVLAN(t *testing.T) {
	n := newNATNode(t, "networks: [{name: lan, uplinks: eth0, vlan: 10, addresses: 10.0.10.1/24}]", newWire().nic())
	lan := n.bundle.Networks[0]
	lan.Own.Addresses = nil
	require.ErrorIs(t, n.Check([]bundle.Network{lan}), errdefs.ErrInUse)
	lan.Own.VLAN = 0
	require.NoError(t, n.Check([]bundle.Network{lan}))
}
