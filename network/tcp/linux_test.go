//go:build linux

package tcp

import (
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/testkit/tier"
)

// linux is the kernel's TCP behind a tap, with the first addresses, and a host with the second.
type linux struct {
	t     *testing.T
	host  *Host
	wires [2]*wire
}

// newLinux moves the test's goroutine into a network namespace of its own. Sockets must be made on it.
// Each of off is a sysctl of net.ipv4 that is set to 0.
func newLinux(t *testing.T, f faults, off ...string) *linux {
	runtime.LockOSThread() // for good: the thread ends with the test
	fd, err := -1, unix.Unshare(unix.CLONE_NEWNET)
	if err == nil {
		fd, err = unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	}
	if err == nil {
		_, err = exec.LookPath("ip")
	}
	if err != nil {
		t.Skipf("it needs a network namespace, a tap and iproute2: %v", err)
	}
	request, err := unix.NewIfreq("tap0")
	require.NoError(t, err)
	request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
	require.NoError(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	tap := os.NewFile(uintptr(fd), "tap0")
	for _, name := range off {
		require.NoError(t, os.WriteFile("/proc/sys/net/ipv4/"+name, []byte("0"), 0))
	}
	ip := exec.Command("ip", "-batch", "-")
	ip.Stdin = strings.NewReader(`link set tap0 address 02:00:00:00:00:01 up
address add 10.0.0.1/24 dev tap0
address add fd00::1/64 dev tap0 nodad
neighbour add 10.0.0.2 lladdr 02:00:00:00:00:02 dev tap0
neighbour add fd00::2 lladdr 02:00:00:00:00:02 dev tap0
`)
	out, err := ip.CombinedOutput()
	require.NoError(t, err, "%s", out)

	l := &linux{t: t}
	l.wires[0] = newWire(1, f, func(frame []byte) { l.host.Input([]ether.Frame{nettest.Frame(frame)}, func(*ether.Frame) {}) })
	l.wires[1] = newWire(2, f, func(frame []byte) { _, _ = tap.Write(frame) })
	l.host = NewHost(Config{Link: l.wires[1], MAC: macs[1], Router: &router{own: ip4[1], mac: macs[0]}})
	go func() {
		for p := make([]byte, 2048); ; p = make([]byte, 2048) {
			n, err := tap.Read(p)
			if err != nil {
				return
			}
			l.wires[0].carry(p[:n])
		}
	}()
	t.Cleanup(func() {
		l.host.Close()
		_ = tap.Close()
	})
	return l
}

// dialLinux connects the host to Linux.
func (l *linux) dialLinux(ip [2]netip.Addr) (*Conn, *net.TCPConn) {
	listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: ip[0].AsSlice()})
	require.NoError(l.t, err)
	defer listener.Close()
	own, err := l.host.Dial(l.t.Context(), ip[1], netip.AddrPortFrom(ip[0], listener.Addr().(*net.TCPAddr).AddrPort().Port()))
	require.NoError(l.t, err)
	theirs, err := listener.AcceptTCP()
	require.NoError(l.t, err)
	l.t.Cleanup(func() { _, _ = own.Close(), theirs.Close() })
	return own, theirs
}

// acceptLinux connects Linux to the host.
func (l *linux) acceptLinux() (*Conn, *net.TCPConn) {
	listener := l.host.Listen(port)
	defer listener.Close()
	theirs, err := net.DialTCP("tcp", &net.TCPAddr{Port: FirstPort}, &net.TCPAddr{IP: ip4[1].AsSlice(), Port: port})
	require.NoError(l.t, err)
	_, err = theirs.Write([]byte{1})
	require.NoError(l.t, err)
	own, err := listener.Accept()
	require.NoError(l.t, err)
	_, err = own.Read(make([]byte, 1))
	require.NoError(l.t, err)
	l.t.Cleanup(func() { _, _ = own.Close(), theirs.Close() })
	return own, theirs
}

func TestWithLinux(t *testing.T) {
	bad := faults{delay: 200 * time.Microsecond, lose: 0.01, reorder: 0.03, repeat: 0.01, spoil: 0.002}
	for name, c := range map[string]struct {
		faults
		ip       [2]netip.Addr
		off      []string
		accepted bool
	}{
		"clean":      {ip: ip4},
		"faults":     {faults: bad, ip: ip4},
		"IPv6":       {faults: bad, ip: ip6},
		"accepted":   {faults: bad, accepted: true},
		"no options": {faults: bad, ip: ip4, off: []string{"tcp_sack", "tcp_timestamps", "tcp_window_scaling"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			l := newLinux(t, c.faults, c.off...)
			connect := l.acceptLinux
			if !c.accepted {
				connect = func() (*Conn, *net.TCPConn) { return l.dialLinux(c.ip) }
			}
			own, theirs := connect()
			require.Equal(t, []bool{c.off == nil, c.off == nil, c.off == nil}, []bool{own.snd.sack, own.stamps.on, own.rcv.scale != 0})
			exchange(t, own, theirs, 1, tier.Pick(1, 8, 256)<<20)
			t.Logf("%+v", l.host.Stats())
		})
	}
}

// TestZeroWindowWithLinux: each end probes the other's closed window, since the updates are lost.
func TestZeroWindowWithLinux(t *testing.T) {
	t.Parallel()
	l := newLinux(t, faults{})
	own, theirs := l.dialLinux(ip4)
	require.NoError(t, theirs.SetReadBuffer(32<<10))
	const size = 600_000
	errs := make(chan error)
	each := func(f func(c net.Conn) (int, error)) {
		for _, c := range []net.Conn{own, theirs} {
			go func() {
				_, err := f(c)
				errs <- err
			}()
		}
	}
	each(func(c net.Conn) (int, error) { return c.Write(make([]byte, size)) })
	require.Eventually(t, func() (probing bool) {
		own.do(func(time.Duration) { probing = own.snd.edge <= own.snd.una && own.snd.loss.retries > 0 })
		return probing
	}, time.Minute, 10*time.Millisecond)
	for _, f := range []faults{{lose: 1}, {}} {
		l.wires[0].set(f)
		l.wires[1].set(f)
		if f.lose == 1 {
			each(func(c net.Conn) (int, error) { return io.ReadFull(c, make([]byte, size)) })
			time.Sleep(100 * time.Millisecond)
		}
	}
	for range 4 {
		require.NoError(t, <-errs)
	}
}

func TestResetsWithLinux(t *testing.T) {
	t.Parallel()
	l, one := newLinux(t, faults{}), make([]byte, 1)
	_, err := l.host.Dial(t.Context(), ip4[1], netip.AddrPortFrom(ip4[0], 9))
	require.ErrorIs(t, err, ErrRefused)

	own, theirs := l.dialLinux(ip4)
	require.NoError(t, theirs.SetLinger(0))
	require.NoError(t, theirs.Close())
	_, err = own.Read(one)
	require.ErrorIs(t, err, ErrReset)

	own, theirs = l.dialLinux(ip4)
	own.discard()
	_, err = theirs.Read(one)
	require.ErrorIs(t, err, syscall.ECONNRESET)

	// As after a reboot of the peer: its reset is lost, and our next segment gets another.
	own, theirs = l.dialLinux(ip4)
	l.wires[0].set(faults{lose: 1})
	require.NoError(t, theirs.SetLinger(0))
	require.NoError(t, theirs.Close())
	time.Sleep(50 * time.Millisecond)
	l.wires[0].set(faults{})
	_, _ = own.Write(one)
	_, err = own.Read(one)
	require.ErrorIs(t, err, ErrReset)
}
