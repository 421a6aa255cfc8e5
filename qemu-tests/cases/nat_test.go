package cases

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/coder/websocket"
	"github.com/stretchr/testify/require"
	"golang.org/x/net/dns/dnsmessage"

	qt "ringo/qemu-tests"
	"ringo/qemu-tests/netns"
)

// natServer is behind the node's gateway, as far as the node can tell.
const natServer = "198.51.100.7"

// TestNAT: a Linux guest gets its lease, resolves a name, fetches a page and serves one through a forward. The way out
// is a tap, whose namespace has only the servers of this test.
func TestNAT(t *testing.T) {
	if !netns.Inside() {
		schedule(t)
		isolate(t, 1)
		return
	}
	require.NoError(t, netns.IP("link set lo up", "tuntap add tap0 mode tap vnet_hdr", "link set tap0 up",
		"address add "+tapLinux+"/24 dev tap0", "address add "+natServer+"/32 dev tap0"))
	serveNATGuests(t)
	report(t, lab.Run(t.Context(), qt.Case{
		Name: "nat", SMP: 2, Timeout: 6 * time.Minute, Exit: qt.Killed,
		Files: map[string]qt.Source{"vmlinuz": {Build: "cache/vmlinuz-cloud"}, "initramfs": {Build: "cache/initramfs-demo.cpio"}},
		Args:  append(nodeDisks(), "-netdev", "tap,id=tap,ifname=tap0,script=no,downscript=no,vhost=off", "-device", "virtio-net-pci,romfile=,netdev=tap"),
		Config: `
node: {name: "{node}", state: nvme0n1}
networks:
  - {name: admin, uplinks: [eth0], addresses: 10.0.2.100/24}
  - {name: wan, uplinks: [eth1], addresses: ` + tapNode + `/24, gateway: ` + tapLinux + `, dns: ` + tapLinux + `, roles: [guests]}
  - {name: lab, nat: 192.168.50.0/24, nat-via: wan, forwards: [tcp/8080=web:80]}
vms:
  - {name: web, memory: 192M, kernel: vmlinuz, initrd: initramfs, cmdline: console=ttyS0 quiet cryptomgr.notests, nics: [{network: lab}]}
`,
		Manage: useNAT,
	}, 0))
}

// serveNATGuests resolves all names to natServer, whose page is large and ends with the client's address.
func serveNATGuests(t *testing.T) {
	l, err := net.Listen("tcp", natServer+":80")
	require.NoError(t, err)
	names, err := net.ListenPacket("udp", tapLinux+":53")
	require.NoError(t, err)
	t.Cleanup(func() { _, _ = l.Close(), names.Close() })
	go http.Serve(l, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write(natPage())
		fmt.Fprintf(w, "\nRINGO-CLIENT %s\n", r.RemoteAddr)
	}))
	go func() {
		for b := make([]byte, 1500); ; {
			n, from, err := names.ReadFrom(b)
			var m dnsmessage.Message
			if err != nil || m.Unpack(b[:n]) != nil {
				return
			}
			m.Response, m.RecursionAvailable = true, true
			if m.Questions[0].Type == dnsmessage.TypeA {
				header := dnsmessage.ResourceHeader{Name: m.Questions[0].Name, Class: dnsmessage.ClassINET}
				m.Answers = []dnsmessage.Resource{{Header: header, Body: &dnsmessage.AResource{A: [4]byte(net.ParseIP(natServer).To4())}}}
			}
			answer, _ := m.Pack()
			_, _ = names.WriteTo(answer, from)
		}
	}()
}

func natPage() []byte { return seeded(3, 2<<20) }

func useNAT(ctx context.Context, nodes []*qt.Managed) error {
	n := nodes[0]
	if err := errors.Join(n.AwaitAPI(ctx), n.AwaitOutput(ctx, "web", `(?m)^\$ `)); err != nil {
		return err
	}
	c, err := n.Console(ctx, "web", 0, false)
	if err != nil {
		return err
	}
	defer c.CloseNow()
	line := "wget -O /data/page http://outside.example/; wget -O /tmp/own http://web/; cat /tmp/own\r"
	if err := errors.Join(c.Write(ctx, websocket.MessageBinary, []byte(line)), n.AwaitOutput(ctx, "web", "Hello from a VM of Ringo")); err != nil {
		return err
	}
	request, _ := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+tapNode+":8080/page", nil)
	answer, err := new(http.Transport).RoundTrip(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	page, err := io.ReadAll(answer.Body)
	if err != nil || !strings.HasPrefix(string(page), string(natPage())+"\nRINGO-CLIENT "+tapNode+":") {
		return fmt.Errorf("the guest's copy of the page has %d bytes, and ends with %q: %v", len(page), page[max(0, len(page)-60):], err)
	}
	all, err := n.Node().Networks(ctx)
	if err != nil {
		return err
	}
	if s := all[2].NAT; len(s.Leases) != 1 || s.Leases[0].Origin+" "+s.Leases[0].State != "dhcp active" || s.Forwards[0].Accepted != 1 {
		return fmt.Errorf("the node shows %+v", s)
	}
	return nil
}
