package network

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"
	"golang.org/x/sys/unix"

	"ringo/network/ether"
	"ringo/network/nettest"
)

// linuxHost is a network namespace of its own, whose only link is a tap with offloads.
type linuxHost struct {
	t     *testing.T
	calls chan func()
	tap   *os.File
	large atomic.Int64 // frames to be segmented that it has got
}

// vnetHeader is struct virtio_net_hdr.
type vnetHeader struct {
	Flags, Segmentation                           uint8
	HeaderLen, SegmentSize, CsumStart, CsumOffset uint16
}

// newLinuxHost connects a namespace to a link. Without offloads, Linux verifies all checksums.
func newLinuxHost(t *testing.T, link ether.Link, offloads bool) *linuxHost {
	h, fd := &linuxHost{t: t, calls: make(chan func())}, -1
	go func() {
		runtime.LockOSThread() // for good, so that the thread ends with its namespace
		for f := range h.calls {
			f()
		}
	}()
	t.Cleanup(func() { close(h.calls) })
	_, err := exec.LookPath("busybox")
	h.do(func() {
		if err == nil {
			err = unix.Unshare(unix.CLONE_NEWNET)
		}
		if err == nil {
			fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		}
	})
	if err != nil {
		t.Skipf("it needs a network namespace, a tap and BusyBox: %v", err)
	}
	request, err := unix.NewIfreq("eth0")
	require.NoError(t, err)
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI | unix.IFF_VNET_HDR)
	h.do(func() { err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request) })
	require.NoError(t, err)
	if offloads {
		require.NoError(t, unix.IoctlSetInt(fd, unix.TUNSETOFFLOAD, unix.TUN_F_CSUM|unix.TUN_F_TSO4))
	}
	h.tap = os.NewFile(uintptr(fd), "eth0")
	t.Cleanup(func() { _ = h.tap.Close() })
	link.Connect(&tapPort{h, ether.Features{Checksum: offloads, TCP4: offloads, MTU: 9000}})
	go h.pass(link)
	return h
}

// pass sends what Linux sends.
func (h *linuxHost) pass(to ether.Port) {
	for b := make([]byte, 1<<17); ; {
		n, err := h.tap.Read(b)
		if err != nil {
			return
		}
		var v vnetHeader
		size, _ := binary.Decode(b, binary.LittleEndian, &v)
		f := nettest.Frame(b[size:n])
		f.Offload = ether.Offload{Checksum: v.Flags&1 != 0, CsumStart: v.CsumStart, CsumOffset: v.CsumOffset, SegmentSize: v.SegmentSize}
		if v.Segmentation != 0 {
			f.Segment = ether.TCP4
		}
		to.Send([]ether.Frame{f})
	}
}

type tapPort struct {
	*linuxHost
	takes ether.Features
}

func (p *tapPort) Features() ether.Features { return p.takes }

func (p *tapPort) Send(batch []ether.Frame) int {
	for _, f := range batch {
		v := vnetHeader{HeaderLen: f.HeaderLen, SegmentSize: f.SegmentSize, CsumStart: f.CsumStart, CsumOffset: f.CsumOffset}
		if f.Checksum {
			v.Flags = 1
		}
		if f.Segment != ether.Whole {
			v.Segmentation = 1
			p.large.Add(1)
		}
		b, _ := binary.Append(nil, binary.LittleEndian, v)
		_, _ = p.tap.Write(append(b, bytes.Join(f.Pieces, nil)...)) // it is down, or closed
	}
	return len(batch)
}

// do runs a function in the namespace, where sockets and programs must be started.
func (h *linuxHost) do(f func()) {
	done := make(chan struct{})
	h.calls <- func() {
		defer close(done)
		f()
	}
	<-done
}

func (h *linuxHost) run(script string) string {
	h.t.Helper()
	var out []byte
	var err error
	h.do(func() { out, err = exec.Command("busybox", "sh", "-ec", script).CombinedOutput() })
	require.NoError(h.t, err, "%s", out)
	return string(out)
}

func (h *linuxHost) dial(network, to string) (c net.Conn, err error) {
	h.do(func() { c, err = net.DialTimeout(network, to, time.Minute) })
	if err == nil {
		h.t.Cleanup(func() { _ = c.Close() })
		err = c.SetDeadline(time.Now().Add(time.Minute))
	}
	return c, err
}

func (h *linuxHost) listen(address string) (l net.Listener, err error) {
	h.do(func() { l, err = net.Listen("tcp4", address) })
	return l, err
}

// serveUDP answers each datagram.
func (h *linuxHost) serveUDP(address string, answer func([]byte) []byte) {
	var c net.PacketConn
	var err error
	h.do(func() { c, err = net.ListenPacket("udp4", address) })
	require.NoError(h.t, err)
	h.t.Cleanup(func() { _ = c.Close() })
	go func() {
		for b := make([]byte, 1<<16); ; {
			n, from, err := c.ReadFrom(b)
			if err != nil {
				return
			}
			_, _ = c.WriteTo(answer(b[:n]), from)
		}
	}()
}

// serveNames resolves all names to 198.51.100.7 by UDP, and to 198.51.100.8 by TCP.
func (h *linuxHost) serveNames(address string) {
	answer := func(b []byte, last byte) []byte {
		var m dnsmessage.Message
		_ = m.Unpack(b)
		m.Response = true
		if m.Questions[0].Type == dnsmessage.TypeA {
			header := dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}
			m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte{198, 51, 100, last}}}}
		}
		b, _ = m.Pack()
		return b
	}
	h.serveUDP(address, func(b []byte) []byte { return answer(b, 7) })
	l, err := h.listen(address)
	require.NoError(h.t, err)
	h.t.Cleanup(func() { _ = l.Close() })
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			_, _ = c.Write(withLength(answer(readWithLength(c), 8)))
			_ = c.Close()
		}
	}()
}

func withLength(b []byte) []byte {
	return append(binary.BigEndian.AppendUint16(nil, uint16(len(b))), b...)
}

func readWithLength(c net.Conn) []byte {
	var size uint16
	_ = binary.Read(c, binary.BigEndian, &size)
	b, _ := io.ReadAll(io.LimitReader(c, int64(size)))
	return b
}

// exchangeUDP requires that a datagram of some size comes back.
func (h *linuxHost) exchangeUDP(to string, size int) {
	h.t.Helper()
	c, err := h.dial("udp4", to)
	require.NoError(h.t, err)
	sent, got := bytes.Repeat([]byte("odd"), size/3), make([]byte, 1<<16)
	_, err = c.Write(sent)
	require.NoError(h.t, err)
	n, err := c.Read(got)
	require.NoError(h.t, err)
	require.Equal(h.t, sent, got[:n])
}

const dhcpScript = `#!/bin/sh
[ "$1" = bound ] || exit 0
busybox ip address add "$ip/$mask" dev eth0
busybox ip link set eth0 mtu "$mtu"
busybox ip route add default via "$router"
echo "got $ip $hostname $dns $search"
`

// A Linux guest with BusyBox's DHCP client is behind NAT. The only host outside is a Linux with all the servers.
func TestNATBetweenLinuxHosts(t *testing.T) {
	for name, offloads := range map[string][2]bool{"plain": {}, "offloads": {true, true}, "offloads inside": {true, false}} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			here, there := nettest.Cable()
			outside := newLinuxHost(t, there, offloads[1])
			outside.run("ip link set eth0 mtu 1400 up; ip address add 192.0.2.1/24 dev eth0; ip address add 198.51.100.7/32 dev eth0")
			n := newNATNode(t, `
networks:
  - {name: lan, uplinks: eth0, mtu: 1400, addresses: 192.0.2.5/24, gateway: 192.0.2.1, dns: 192.0.2.1}
  - {name: lab, nat: 192.168.50.0/24, mtu: 2000, forwards: [tcp/2222=web:22, udp/7=web]}
vms: [{name: web, VM, nics: [{network: lab}]}]
`, NIC{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 5}, Link: &uplinkOf{here, offloads[1]}})
			link, mac := n.plug(0)
			guest, script := newLinuxHost(t, link, offloads[0]), filepath.Join(t.TempDir(), "script")
			guest.run("cat >" + script + " <<'END'\n" + dhcpScript + "END\nchmod +x " + script)
			out := guest.run("ip link set eth0 address " + mac.String() + " up; busybox udhcpc -fqn -i eth0 -O mtu -O search -s " + script)
			own := n.status().Leases[0].Address.String()
			require.Contains(t, out, "got "+own+" web 192.168.50.1 lab.internal")
			checkNames(t, guest, outside, own)
			checkTransports(t, guest, outside)
			require.Equal(t, offloads[1], guest.large.Load() > 0 && outside.large.Load() > 0, "large segments in both directions")
			require.Empty(t, n.problems())
		})
	}
}

// uplinkOf is a NIC with or without offloads.
type uplinkOf struct {
	ether.Link
	offloads bool
}

func (u *uplinkOf) Features() ether.Features {
	return ether.Features{Checksum: u.offloads, TCP4: u.offloads, MTU: 1500}
}

func checkNames(t *testing.T, guest, outside *linuxHost, own string) {
	outside.serveNames("192.0.2.1:53")
	require.Contains(t, guest.run("busybox nslookup -type=a example.test 192.168.50.1"), "198.51.100.7")
	require.Contains(t, guest.run("busybox nslookup -type=a web.lab.internal 192.168.50.1"), own)
	require.Contains(t, guest.run("busybox nslookup "+own+" 192.168.50.1"), "web.lab.internal")
	c, err := guest.dial("tcp4", "192.168.50.1:53")
	require.NoError(t, err)
	m := dnsmessage.Message{Questions: []dnsmessage.Question{{Name: dnsmessage.MustNewName("example.test."), Type: dnsmessage.TypeA, Class: dnsmessage.ClassINET}}}
	query, err := m.Pack()
	require.NoError(t, err)
	_, err = c.Write(withLength(query))
	require.NoError(t, err)
	require.NoError(t, m.Unpack(readWithLength(c)))
	require.Equal(t, &dnsmessage.AResource{A: [4]byte{198, 51, 100, 8}}, m.Answers[0].Body)
}

func checkTransports(t *testing.T, guest, outside *linuxHost) {
	for _, h := range []*linuxHost{guest, outside} {
		l, err := h.listen(":22")
		serveEcho(t, l, err)
	}
	c, err := guest.dial("tcp4", "198.51.100.7:22")
	require.Equal(t, netip.MustParseAddr("192.0.2.5"), greeted(t, c, err).Addr())
	requireEcho(t, c, 2<<20)
	c, err = outside.dial("tcp4", "192.0.2.5:2222")
	require.Equal(t, c.LocalAddr().String(), greeted(t, c, err).String())
	requireEcho(t, c, 2<<20)

	// Linux takes an ICMP error only if it quotes the socket's own packet.
	requireError := func(h *linuxHost, to string, size int, want error) {
		c, err := h.dial("udp4", to)
		require.NoError(t, err)
		_, err = c.Write(make([]byte, size))
		require.NoError(t, err)
		_, err = c.Read(make([]byte, 1))
		require.ErrorIs(t, err, want)
	}
	requireError(guest, "198.51.100.7:7", 1, syscall.ECONNREFUSED)
	requireError(outside, "192.0.2.5:7", 1, syscall.ECONNREFUSED)
	echo := func(b []byte) []byte { return b }
	guest.serveUDP(":7", echo)
	outside.serveUDP("198.51.100.7:7", echo)
	guest.exchangeUDP("198.51.100.7:7", 9000) // in fragments that are too large for the outside
	outside.exchangeUDP("192.0.2.5:7", 9000)
	requireError(guest, "198.51.100.7:7", 1800, syscall.EMSGSIZE)
	guest.exchangeUDP("198.51.100.7:7", 1800)

	guest.run("busybox ping -c 1 -W 60 192.168.50.1; busybox ping -c 1 -W 60 -s 4000 198.51.100.7")
	hops := guest.run("busybox traceroute -n -q 1 -w 60 198.51.100.7")
	require.Regexp(t, `1 +192.168.50.1 .*\n +2 +198.51.100.7 `, strings.TrimSpace(hops))
	_, err = guest.dial("tcp4", "192.0.2.5:443")
	require.ErrorIs(t, err, syscall.EHOSTUNREACH)
}
