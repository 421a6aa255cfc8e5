package cases

import (
	"context"
	"encoding/binary"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/netns"
)

// timeServer answers NTP on the loopback interface, which a machine reaches as 10.0.2.2.
type timeServer struct {
	start  atomic.Pointer[time.Time] // its time when it began to serve
	silent atomic.Bool
}

// date is what a guest prints. A test ends long before it changes.
func (s *timeServer) date() string { return s.start.Load().Format(time.DateOnly) }

func (s *timeServer) serve(c net.PacketConn) {
	const (
		version4Server = 4<<3 | 4
		ntpToUnix      = 2208988800
	)
	began := time.Now()
	for b := make([]byte, 48); ; {
		_, from, err := c.ReadFrom(b)
		if err != nil {
			return
		}
		now := s.start.Load().Add(time.Since(began))
		stamp := uint64(now.Unix()+ntpToUnix)<<32 | uint64(now.Nanosecond())<<32/uint64(time.Second)
		b[0], b[1] = version4Server, 2
		copy(b[24:32], b[40:])
		binary.BigEndian.PutUint64(b[32:], stamp)
		binary.BigEndian.PutUint64(b[40:], stamp)
		if !s.silent.Load() {
			_, _ = c.WriteTo(b, from) // the node asks again
		}
	}
}

// TestDeadBattery: the machine's clock begins in 2020. A guest gets the time server's date at its autostart, a later
// one after a step and a reset, and the same after a restart of the node while the server is silent.
func TestDeadBattery(t *testing.T) {
	if !netns.Inside() {
		schedule(t)
		isolate(t, 1)
		return
	}
	require.NoError(t, netns.IP("link set lo up"))
	c, err := net.ListenPacket("udp4", "127.0.0.1:123")
	require.NoError(t, err)
	defer c.Close()
	var server timeServer
	server.start.Store(new(time.Now().UTC().Truncate(24*time.Hour).AddDate(0, 0, 2))) // the certificates are valid then
	go server.serve(c)
	report(t, lab.Run(t.Context(), qt.Case{
		Name: "dead-battery", SMP: 2, Timeout: 4 * time.Minute, Exit: qt.Killed,
		Args:  append([]string{"-rtc", "base=2020-01-01"}, qt.Resettable...),
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-test.cpio"}},
		Config: `
node: {name: "{node}", ntp: [10.0.2.2]}
networks: [{name: lan, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}]
vms:
  - {name: linux, memory: 128M, kernel: vmlinuz, initrd: initramfs, cmdline: "console=ttyS0 cryptomgr.notests ringo.test=input"}
`,
		Forbid: []string{"setting system clock to 2020"},
		Manage: func(ctx context.Context, nodes []*qt.Managed) error { return followTime(ctx, nodes[0], &server) },
	}, 0))
}

func followTime(ctx context.Context, n *qt.Managed, server *timeServer) error {
	awaitDate := func() error {
		if err := n.Ready(ctx); err != nil {
			return err
		}
		return n.Await(ctx, "linux", "setting system clock to "+server.date())
	}
	if err := awaitDate(); err != nil {
		return err
	}
	server.start.Store(new(server.start.Load().AddDate(0, 0, 2)))
	if err := awaitStep(ctx, n, *server.start.Load()); err != nil {
		return err
	}
	if _, err := n.VMs().Act(ctx, "linux", client.Any, v1.ActionReset); err != nil {
		return err
	}
	if err := awaitDate(); err != nil {
		return err
	}
	server.silent.Store(true)
	if err := n.Reset(); err != nil {
		return err
	}
	return awaitDate()
}

// awaitStep waits until the node's log has an entry after a time.
func awaitStep(ctx context.Context, n *qt.Managed, to time.Time) error {
	for ; ; time.Sleep(time.Second) {
		log, err := n.Node().Log(ctx, "")
		if err != nil || slices.ContainsFunc(log, func(e v1.LogEntry) bool { return e.Time.After(to) }) {
			return err
		}
	}
}
