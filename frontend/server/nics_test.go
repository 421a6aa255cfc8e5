package server_test

import (
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
	"ringo/node"
)

var guestMAC, virtualMAC = ether.MAC{2, 0, 0, 0, 0, 1}, ether.MAC{0, 0, 0x5E, 0, 1, 7}

func nicsWith(values ...string) (all []string) {
	for _, v := range values {
		all = append(all, "nics: [{network: lan, mac: '"+guestMAC.String()+"'"+v+"}]")
	}
	return all
}

// portOf is the port of a VM's first NIC, by which a test sends as the guest.
func portOf(t testing.TB, n *node.Node, vm string) *vswitch.Port {
	ports := n.Networks.List()[0].Ports()
	i := slices.IndexFunc(ports, func(p *vswitch.Port) bool { return p.Name() == vm+"/0" })
	require.GreaterOrEqual(t, i, 0)
	return ports[i]
}

func sendFrame(p *vswitch.Port, from, to ether.MAC, tag uint16) {
	data := nettest.Ethernet(to, from, 0x88B5, make([]byte, 1000))
	if tag != 0 {
		data = nettest.Tag(data, tag)
	}
	p.Send([]ether.Frame{nettest.Frame(data)})
}

// forwarded is the link state, and how many of some frames a trunk, an isolated port and the VM get.
func (p *tunedVM) forwarded() any {
	w, own := p.Node.Networks.List()[0], portOf(p.t, p.Node, "hot")
	other := func(c vswitch.PortConfig) *vswitch.Port {
		port, err := w.Add(c)
		require.NoError(p.t, err)
		port.Connect(&nettest.Sink{Takes: nettest.All})
		return port
	}
	trunk, isolated := other(vswitch.PortConfig{Tagged: []uint16{7}}), other(vswitch.PortConfig{Isolated: true})
	defer trunk.Close()
	defer isolated.Close()
	offered := func() uint64 {
		s := own.Stats().Received
		return s.Frames + s.Dropped()
	}
	before := offered()
	sendFrame(trunk, ether.MAC{2, 8}, ether.MAC{2, 9}, 0)
	sendFrame(own, virtualMAC, ether.Broadcast, 0)
	sendFrame(own, guestMAC, ether.Broadcast, 7)
	for range 200 {
		sendFrame(own, guestMAC, ether.Broadcast, 0)
	}
	return []any{own.Up(), trunk.Stats().Received.Bytes, isolated.Stats().Received.Frames, offered() - before}
}

// networks are those in which the VM has a port.
func (p *tunedVM) networks() any {
	var all []string
	for _, w := range p.Node.Networks.List() {
		if slices.Contains(w.Users(), "hot") {
			all = append(all, w.Name)
		}
	}
	return all
}

// priorityOutside is the priority with which a frame leaves the node that the VM has sent with the highest.
func (p *tunedVM) priorityOutside() any {
	card, outside := nettest.Cable()
	wire := &nettest.Sink{Takes: nettest.All}
	outside.Connect(wire)
	defer p.Node.Networks.List()[0].AddUplink(card).Remove()
	time.Sleep(time.Second) // for the announcements
	wire.Take()
	sendFrame(portOf(p.t, p.Node, "hot"), guestMAC, ether.Broadcast, 7<<13)
	time.Sleep(time.Millisecond)
	frames := wire.Take()
	require.Len(p.t, frames, 1)
	return frames[0].Data[14] >> 5
}

// filtered is whether the firewall drops a frame of the VM, and the size of its table.
func (p *tunedVM) filtered() any {
	port := portOf(p.t, p.Node, "hot")
	before := port.Stats().Sent.Drops[vswitch.Filtered]
	sendFrame(port, guestMAC, ether.Broadcast, 0)
	s, _ := p.Node.Networks.FirewallStats(p.vm().Definition(), 0)
	return []any{port.Stats().Sent.Drops[vswitch.Filtered] - before, s.Limit}
}

// droppingSite has the VM fw, which has sent three frames that its NIC does not allow.
func droppingSite(t *testing.T) *site {
	s := &site{install(t).Add("dropping"), t}
	d := v1.Definition{Name: "fw", Memory: 8 * mib, Kernel: "talk", NICs: []v1.DefinedNIC{{Network: "lan", MAC: guestMAC.String()}}}
	require.NoError(t, s.do(http.MethodPost, "/v1/vms", d, nil))
	s.act("fw", "start")
	p := portOf(t, s.Node, "fw")
	sendFrame(p, virtualMAC, ether.Broadcast, 0)
	sendFrame(p, virtualMAC, ether.Broadcast, 0)
	sendFrame(p, guestMAC, ether.Broadcast, 20)
	return s
}

func TestDropsHaveReasons(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := droppingSite(t)
		v := fetch[v1.VMDetails](t, s.As("ann"), "/v1/vms/fw")
		require.Equal(t, []any{uint64(3), v1.Drops{MAC: 2, VLAN: 1}}, []any{v.NICs[0].Dropped, v.NICs[0].Drops})
		require.Contains(t, s.metricsPage(), `ringo_network_dropped_frames_total{network="lan",port="fw/0",reason="mac-not-allowed"} 2`)

		logged := func() (lines []string) {
			all := fetch[[]v1.LogEntry](t, s.As("ann"), "/v1/log")
			for _, e := range all {
				if _, text, ok := strings.Cut(e.Text, "VM fw: NIC 0: dropped "); ok {
					lines = append(lines, text)
				}
			}
			return lines
		}
		for range 3 {
			time.Sleep(10 * time.Second)
			sendFrame(portOf(t, s.Node, "fw"), virtualMAC, ether.Broadcast, 0)
		}
		require.Equal(t, []string{
			"1 of its frames for their VLAN tags, the last with 20; nics[0].trunk allows tags",
			"2 of its frames for their source MAC addresses, the last from 00:00:5e:00:01:07; nics[0].extra-macs allows further ones",
		}, logged())
	})
}

func TestOnlyAdministratorsChangeNICs(t *testing.T) {
	onFakeClock(t, func(t *testing.T) {
		s := droppingSite(t)
		patch := v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "nics[0].extra-macs", Value: "any"}, {Op: v1.EditSet, Key: "nics[0].trunk", Value: "10,20-29"}}}
		require.ErrorContains(t, s.As("oli").Do(t.Context(), http.MethodPatch, "/v1/vms/fw", client.Any, patch, nil), v1.RoleAdminister)
		var result v1.Defined
		require.NoError(t, s.As("ann").Do(t.Context(), http.MethodPatch, "/v1/vms/fw", client.Any, patch, &result))
		require.False(t, result.Pending)
		p := portOf(t, s.Node, "fw")
		sendFrame(p, virtualMAC, ether.Broadcast, 20)
		require.EqualValues(t, 1, p.Stats().Sent.Frames)
	})
}
