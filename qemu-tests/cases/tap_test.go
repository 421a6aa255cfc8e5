package cases

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"ringo/api/client"
	v1 "ringo/api/v1"
	qt "ringo/qemu-tests"
	"ringo/qemu-tests/netns"
)

// tapped is a NIC of a node whose other end is a tap device of this machine's Linux.
type tapped struct {
	name, emulator, device string
	queues                 int
	// Frames beyond the MTU pass the tap: from the node by TSO, to it by large receive.
	largeOut, largeIn bool
	guest             bool
}

// Addresses on that link.
const (
	tapGuest, tapNode, tapLinux = "10.8.0.1", "10.8.0.2", "10.8.0.3"
	tapNode6, tapLinux6         = "fd00:8::2", "fd00:8::3"
	jumboFrame                  = 14 + 9000
)

// TestTap: Linux and a node exchange bulk TCP at an MTU of 9000, by all queues of the node's NIC.
func TestTap(t *testing.T) {
	t.Parallel()
	for _, x := range []tapped{
		{"virtio", qt.QEMU, "virtio-net-pci,mq=on", 4, true, true, true},
		{"virtio-rss", qt.QEMU, "virtio-net-pci,mq=on,rss=on,rx_queue_size=1024", 4, true, true, false},
		{"82540EM", qt.QEMU, "e1000", 1, false, false, false}, // the emulator cuts
		{"82574L", qt.NewerQEMU, "e1000e,subsys=1", 2, true, false, false},
		{"82576", qt.NewerQEMU, "igb,addr=8", 4, true, false, true},
	} {
		t.Run(x.name, func(t *testing.T) {
			if netns.Inside() {
				require.NoError(t, x.connect())
				report(t, lab.Run(t.Context(), x.machine(), 0))
				return
			}
			schedule(t)
			isolate(t, 1)
		})
	}
}

// isolate runs a test with so many emulators again in a network namespace of its own.
func isolate(t *testing.T, emulators int) {
	_, noIP := exec.LookPath("ip")
	_, noTap := os.Stat("/dev/net/tun")
	if err := errors.Join(noIP, noTap); err != nil {
		t.Skipf("it needs iproute2 and tap devices: %v", err)
	}
	reserve(t, emulators)
	var out bytes.Buffer
	code, err := netns.Run([]string{"-test.v", "-test.run=^" + strings.ReplaceAll(t.Name(), "/", "$/^") + "$"}, &out, &out)
	if err != nil {
		t.Skip(err)
	}
	text := strings.NewReplacer("=== ", "", "--- ", "").Replace(out.String()) // not for test2json
	require.Zero(t, code, text)
	if strings.Contains(text, "SKIP: ") {
		t.Skip(text)
	}
	t.Log(text)
}

func (x tapped) isVirtio() bool { return strings.HasPrefix(x.device, "virtio") }

func (x tapped) connect() error {
	add := "tuntap add tap0 mode tap vnet_hdr"
	if x.isVirtio() {
		add += " multi_queue"
	}
	return netns.IP("link set lo up", add, "link set tap0 mtu 9000 up",
		"address add "+tapLinux+"/24 dev tap0", "address add "+tapLinux6+"/64 dev tap0 nodad")
}

func (x tapped) machine() qt.Case {
	netdev := "tap,id=tap,ifname=tap0,script=no,downscript=no,vhost=off"
	if x.isVirtio() {
		netdev += ",queues=4"
	}
	return qt.Case{
		Name: "tap-" + x.name, Emulator: x.emulator, SMP: max(2, x.queues), Timeout: 6 * time.Minute, Exit: qt.Killed, Files: nodeFiles(),
		Args: append(nodeDisks(), "-netdev", netdev, "-device", x.device+",romfile=,netdev=tap"),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: admin, uplinks: [eth0], addresses: 10.0.2.100/24, gateway: 10.0.2.2}
  - {name: lan, uplinks: [eth1], mtu: 9000, addresses: [` + tapNode + `/24, "` + tapNode6 + `/64"]}
pools: [{name: main, device: nvme1n1}]
`,
		Manage: func(ctx context.Context, nodes []*qt.Managed) error {
			n := nodes[0]
			steps := []func() error{
				func() error { return n.AwaitAPI(ctx) },
				func() error { return n.Do(ctx, http.MethodPost, "/v1/pools/main/create", client.Any, struct{}{}, nil) },
				func() error { return x.watch(func() error { return toAndFro(ctx, n, tapNode, "main/four") }) },
				func() error { return x.watch(func() error { return toAndFro(ctx, n, tapNode6, "main/six") }) },
				func() error { return x.useQueues(ctx, n) },
			}
			if x.guest {
				steps = append(steps, func() error { return x.watch(func() error { return talkToGuest(ctx, n) }) })
			}
			for i, f := range steps {
				if err := f(); err != nil {
					return fmt.Errorf("step %d: %w", i+1, err)
				}
			}
			return nil
		},
	}
}

// watch checks the sizes of the frames that pass the tap during a transfer.
func (x tapped) watch(transfer func() error) error {
	const all = unix.ETH_P_ALL << 8 // in network order
	fd, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return err
	}
	defer unix.Close(fd)
	tap, err := net.InterfaceByName("tap0")
	if err != nil {
		return err
	}
	err = errors.Join(unix.Bind(fd, &unix.SockaddrLinklayer{Protocol: all, Ifindex: tap.Index}),
		unix.SetsockoptTimeval(fd, unix.SOL_SOCKET, unix.SO_RCVTIMEO, &unix.Timeval{Usec: 100_000}))
	if err != nil {
		return err
	}
	done := make(chan error, 1)
	go func() { done <- transfer() }()
	var in, out int // the longest, as the node sees them
	for len(done) == 0 {
		n, from, err := unix.Recvfrom(fd, make([]byte, 1), unix.MSG_TRUNC)
		switch {
		case err != nil:
		case from.(*unix.SockaddrLinklayer).Pkttype == unix.PACKET_OUTGOING:
			in = max(in, n)
		default:
			out = max(out, n)
		}
	}
	if err := <-done; err != nil {
		return err
	}
	if min(in, out) < jumboFrame-100 || in > jumboFrame != x.largeIn || out > jumboFrame != x.largeOut {
		return fmt.Errorf("the longest frame to the node had %d bytes, the longest from it %d", in, out)
	}
	return nil
}

// seeded gives the bytes that the tests' Linux makes of a seed.
func seeded(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// toAndFro uploads a volume by one of the node's addresses, and downloads it.
func toAndFro(ctx context.Context, n *qt.Managed, address, volume string) error {
	config := n.Config
	config.Address = net.JoinHostPort(address, "443")
	c, image := client.New(config), seeded(1, 2<<20)
	var back bytes.Buffer
	if err := c.Upload(ctx, volume, bytes.NewReader(image), int64(len(image)), nil); err != nil {
		return err
	}
	if err := c.Download(ctx, volume, &back, nil); err != nil {
		return err
	}
	if !bytes.Equal(back.Bytes(), image) {
		return errors.New("the volume does not hold what was uploaded")
	}
	return nil
}

// useQueues makes connections until each queue has carried some in both directions.
func (x tapped) useQueues(ctx context.Context, n *qt.Managed) error {
	var queues []v1.NICQueue
	for range 10 {
		before := queues
		for range 32 {
			c, err := new(net.Dialer).DialContext(ctx, "tcp", tapNode+":443")
			if err != nil {
				return err
			}
			c.Close()
		}
		nics, err := n.Node().NICs(ctx)
		if err != nil {
			return err
		}
		queues = nics[1].Queues
		used := 0
		for i, q := range before {
			if queues[i].Sent >= q.Sent+4 && queues[i].Received >= q.Received+4 {
				used++
			}
		}
		if used == x.queues && len(queues) == used {
			return nil
		}
	}
	return fmt.Errorf("%d queues should be in use; they have counted %+v", x.queues, queues)
}

// talkToGuest is the peer of a guest's check "network".
func talkToGuest(ctx context.Context, n *qt.Managed) error {
	const size = 8 << 20
	vm := guestOn("web", v1.DefinedDisk{RAM: 1 << 20}, "network ringo.net="+tapGuest+"/24,"+tapLinux)
	if err := errors.Join(n.Do(ctx, http.MethodPost, "/v1/vms", "", vm, nil), n.Do(ctx, http.MethodPost, "/v1/vms/web/start", client.Any, nil, nil)); err != nil {
		return err
	}
	dialer := net.Dialer{Timeout: time.Second}
	c, err := dialer.DialContext(ctx, "tcp", tapGuest+":7000")
	for ; err != nil; c, err = dialer.DialContext(ctx, "tcp", tapGuest+":7000") {
		if ctx.Err() != nil {
			return err
		}
		time.Sleep(200 * time.Millisecond)
	}
	defer c.Close()
	defer context.AfterFunc(ctx, func() { c.Close() })()
	sent := make(chan error, 1)
	go func() {
		_, err := c.Write(seeded(2, size))
		sent <- err
	}()
	got := make([]byte, size)
	if _, err := io.ReadFull(c, got); err != nil {
		return err
	}
	if !slices.Equal(got, seeded(1, size)) {
		return errors.New("the bytes that came are not those that the guest has sent")
	}
	if err := <-sent; err != nil {
		return err
	}
	if _, err := io.Copy(c, c); err != nil {
		return err
	}
	return n.AwaitOutput(ctx, "web", `RINGO-GUEST-DONE failed=0`)
}
