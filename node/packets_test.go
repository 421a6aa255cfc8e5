package node_test

import (
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node"
	"ringo/node/network"
	"ringo/node/nodetest"
)

// TestPackets: packets come from all networks of a role, and leave by the right one.
func TestPackets(t *testing.T) {
	t.Parallel()
	var ends [2][2]ether.Link // by network and node
	for i := range ends {
		ends[i][0], ends[i][1] = nettest.Cable()
	}
	const port = 7443
	var nodes []*node.Node
	var sockets []*network.Packets
	for i := range 2 {
		m := nodetest.NewMachine(t, 64<<20)
		config := "node: {name: web}\nnetworks:\n"
		for w, address := range []string{"10.0.0.%d/24", "[10.1.0.%d/24, 'fd00::%[1]d/64']"} {
			m.Host.NICs = append(m.Host.NICs, network.NIC{Name: fmt.Sprintf("eth%d", w), Driver: "cable", MAC: ether.MAC{2, 0, 0, 0, byte(w), byte(i + 1)}, Link: ends[w][i]})
			config += fmt.Sprintf("  - {name: wire%d, uplinks: [eth%[1]d], roles: [heartbeat], addresses: %s}\n", w, fmt.Sprintf(address, i+1))
		}
		n, err := m.NewNode(t, config)
		require.NoError(t, err)
		_, err = n.Networks.ListenPacket(bundle.RoleStorage, port)
		require.ErrorIs(t, err, network.ErrNoAddress)
		require.Empty(t, n.Networks.NetworkTo(bundle.RoleStorage, "10.0.0.1:1"))
		s, err := n.Networks.ListenPacket(bundle.RoleHeartbeat, port)
		require.NoError(t, err)
		nodes, sockets = append(nodes, n), append(sockets, s)
	}
	go func() {
		b := make([]byte, 100)
		for {
			n, from, err := sockets[1].ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = sockets[1].WriteTo(b[:n], from)
		}
	}()
	got := make(chan string, 1000)
	go func() {
		defer close(got)
		b := make([]byte, 100)
		for {
			n, from, err := sockets[0].ReadFrom(b)
			if err != nil {
				return
			}
			got <- from.String() + " " + string(b[:n])
		}
	}()
	for address, network := range map[string]string{"10.0.0.2": "wire0", "10.1.0.2": "wire1", "fd00::2": "wire1"} {
		to := netip.AddrPortFrom(netip.MustParseAddr(address), port)
		require.Equal(t, network, nodes[0].Networks.NetworkTo(bundle.RoleHeartbeat, to.String()))
		require.Eventually(t, func() bool { // IPv6 looks for doubles first
			_, _ = sockets[0].WriteTo([]byte(network), net.UDPAddrFromAddrPort(to))
			select {
			case s := <-got:
				return s == to.String()+" "+network
			default:
				return false
			}
		}, time.Minute, 10*time.Millisecond, address)
	}
	for _, s := range sockets {
		require.NoError(t, s.Close())
		require.NoError(t, s.Close())
		_, err := s.WriteTo(nil, &net.UDPAddr{IP: net.IPv4(10, 0, 0, 2), Port: port})
		require.ErrorIs(t, err, net.ErrClosed)
	}
	for range got { // it ends with the socket
	}
}

// priorities is a NIC that reports whether frames have priority.
type priorities struct {
	ether.Link
	got chan bool
}

func (p priorities) Send(batch []ether.Frame) int {
	for i := range batch {
		if head := batch[i].Pieces[0]; head[12] == 0x08 && head[13] == 0x06 { // ARP
			select {
			case p.got <- batch[i].Priority:
			default:
			}
		}
	}
	return len(batch)
}

func TestOwnFramesHavePriority(t *testing.T) {
	t.Parallel()
	end, _ := nettest.Cable()
	nic := priorities{end, make(chan bool, 1)}
	m := nodetest.NewMachine(t, 64<<20)
	m.Host.NICs = []network.NIC{{Name: "eth0", Driver: "cable", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: nic}}
	n, err := m.NewNode(t, "networks: [{name: lan, uplinks: [eth0], roles: [heartbeat], addresses: 10.0.0.1/24}]")
	require.NoError(t, err)
	s, err := n.Networks.ListenPacket(bundle.RoleHeartbeat, 7443)
	require.NoError(t, err)
	defer s.Close()
	_, err = s.WriteTo([]byte("beat"), &net.UDPAddr{IP: net.IP{10, 0, 0, 2}, Port: 7443})
	require.NoError(t, err)
	require.True(t, <-nic.got)
}
