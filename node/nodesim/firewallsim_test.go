package nodesim

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"slices"
	"time"

	"ringo/api/v1"
	definitions "ringo/config/settings"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	vswitch "ringo/network/switch"
)

// filteredWorld has the HA VM web, whose firewall lets only the local VM proxy reach one port, and lets nothing out.
type filteredWorld struct {
	*changer
	web, proxy *modelVM
	network    string // of web
	vlans      map[string]uint16
	port       uint16
	allowed    netip.Addr // proxy's
	sources    uint16     // the last port that a connection has come from
	open       []connection
}

// connection is one that web has accepted.
type connection struct {
	from netip.AddrPort
	port uint16
}

var webMAC, webIP = ether.MAC{2, 0, 0, 0, 0, 7}, netip.MustParseAddr("10.40.0.2")

// runWithFirewall changes networks and rules, also while a node is off, and moves the VM by migrations and failovers.
func runWithFirewall(w *world) {
	defer w.end()
	w.build(layout{kind: oneArray, nodes: 3, memory: 128 * mib})
	f := &filteredWorld{changer: &changer{world: w}, network: "dmz", vlans: map[string]uint16{"dmz": 40, "lab": 50}, port: 443, allowed: netip.MustParseAddr("10.40.0.9")}
	f.store(w.machines[0])
	f.settle()
	f.define(w.machines[0], "web", false, func(d *v1.Definition) {
		d.Memory, d.Tags, d.NICs = 8*mib, []string{"web"}, []v1.DefinedNIC{{Network: f.network, MAC: webMAC.String(), Connections: 256}}
	})
	f.define(w.machines[1], "proxy", true, func(d *v1.Definition) {
		d.Tags, d.NICs = []string{"proxy"}, []v1.DefinedNIC{{Network: "dmz", Addresses: []string{f.allowed.String()}}}
	})
	f.web, f.proxy = f.vms[0], f.vms[1]
	f.start(f.web, w.machines[0])
	for i := 0; i < 10 && !w.failed.Load(); i++ {
		f.settle()
		f.check()
		pick(w, []func(){f.migrateWeb, f.migrateWeb, f.changeRule, f.changeVLAN, f.changeNetwork, f.moveProxy, f.changeWhileOff})()
	}
}

func (f *filteredWorld) store(m *machine) {
	f.insist(m, http.MethodPut, "/v1/cluster/settings", v1.NewSettings{Text: fmt.Sprintf(`networks:
- {name: trunk}
- {name: dmz, on: trunk, vlan: %d}
- {name: lab, on: trunk, vlan: %d}
firewall-groups:
- {name: web, tags: [web], in: [{allow: tcp/%d, from: "tag:proxy"}], out: [{deny: any}]}
`, f.vlans["dmz"], f.vlans["lab"], f.port)})
}

func (f *filteredWorld) migrateWeb() {
	if from, to := f.hostOfVM(f.web), pick(f.world, f.machines); from != to {
		f.insist(from, http.MethodPost, f.web.path()+"/move", v1.Move{To: to.name})
	}
}

func (f *filteredWorld) changeRule() {
	f.port++
	f.store(pick(f.world, f.current()))
}

func (f *filteredWorld) changeVLAN() {
	f.vlans[f.network]++
	f.store(pick(f.world, f.current()))
}

func (f *filteredWorld) set(v *modelVM, key, value string) {
	f.insist(f.through(v), http.MethodPatch, v.path(), v1.VMPatch{Edits: []v1.Edit{{Op: definitions.OpSet, Key: key, Value: value}}})
}

func (f *filteredWorld) changeNetwork() {
	f.network = map[string]string{"dmz": "lab", "lab": "dmz"}[f.network]
	f.set(f.web, "nics[0].network", f.network)
}

func (f *filteredWorld) moveProxy() {
	f.allowed = f.allowed.Next()
	f.set(f.proxy, "nics[0].addresses", f.allowed.String())
}

// changeWhileOff cuts the power of any node, which may be running either VM.
func (f *filteredWorld) changeWhileOff() {
	m := pick(f.world, f.machines)
	if m == f.hostOfVM(f.web) {
		f.open = nil
	}
	m.cutPower()
	time.Sleep(30 * time.Second)
	pick(f.world, []func(){f.changeRule, f.changeVLAN, f.changeNetwork})()
	f.settle()
	f.check()
	m.start()
}

// check sends frames between web and a port that sees all VLANs.
func (f *filteredWorld) check() {
	host := f.hostOfVM(f.web)
	if host == nil {
		f.failf("web does not run")
		return
	}
	trunk := host.up.Load().node.Networks.List()[0].Switch
	guest := trunk.Ports()[slices.IndexFunc(trunk.Ports(), func(p *vswitch.Port) bool { return p.Name() == "web/0" })]
	vlan, got := f.vlans[f.network], &nettest.Sink{Takes: nettest.All}
	outside, _ := trunk.Add(vswitch.PortConfig{VLAN: vlan}) // its configuration is valid
	defer outside.Close()
	outside.Connect(got)
	const syn, ack = 0x02, 0x10
	arrives := func(c connection, flags byte) {
		outside.Send(segment(ether.MAC{2, 9}, webMAC, c.from, netip.AddrPortFrom(webIP, c.port), flags))
	}
	answers := func(c connection, flags byte) bool {
		guest.Send(segment(webMAC, ether.MAC{2, 9}, netip.AddrPortFrom(webIP, c.port), c.from, flags))
		return len(got.Take()) == 1
	}
	wanted := func(c connection) bool { return c.from.Addr() == f.allowed && c.port == f.port }
	for _, c := range f.open {
		if answers(c, ack) != wanted(c) {
			f.failf("on %s, the open connection %v passes: %v", host.name, c, !wanted(c))
		}
	}
	f.sources++
	defer f.captureNewConnection()()
	for _, c := range []connection{
		{netip.AddrPortFrom(f.allowed, f.sources), f.port}, {netip.AddrPortFrom(f.allowed.Prev(), f.sources), f.port}, {netip.AddrPortFrom(f.allowed, f.sources), f.port - 1},
	} {
		arrives(c, syn)
		if answers(c, syn|ack) != wanted(c) {
			f.failf("on %s in VLAN %d, the new connection %v passes: %v", host.name, vlan, c, !wanted(c))
		} else if wanted(c) {
			arrives(c, ack)
			f.open = append(f.open, c)
		}
	}
}

// captureNewConnection captures web's packets through any node. The result checks that the capture has seen the allowed
// connection of this round begin.
func (f *filteredWorld) captureNewConnection() (check func()) {
	through := pick(f.world, f.current())
	filter := fmt.Sprintf("src host %v and src port %d and dst port %d", f.allowed, f.sources, f.port)
	ended := make(chan error, 1)
	var result v1.CaptureResult
	go func() {
		var err error
		result, err = through.api.VMs().Capture(f.t.Context(), f.web.name, 0, v1.Capture{Filter: filter, Count: 2, Seconds: 5}, io.Discard)
		ended <- err
	}()
	time.Sleep(time.Second)
	return func() {
		if err := <-ended; err != nil || result.Packets != 2 {
			f.failf("the capture through %s has %d packets instead of a SYN and an ACK: %v", through.name, result.Packets, err)
		}
	}
}

func segment(source, destination ether.MAC, from, to netip.AddrPort, flags byte) []ether.Frame {
	b := nettest.Segment(from.Addr(), to.Addr(), 0, flags, nil)
	b[0] = byte(from.Port() >> 8)
	b[1] = byte(from.Port())
	b[2] = byte(to.Port() >> 8)
	b[3] = byte(to.Port())
	return []ether.Frame{nettest.Frame(nettest.Ethernet(destination, source, packet.TypeIPv4, nettest.IP(from.Addr(), to.Addr(), 0, nettest.TCP, nil, b)))}
}
