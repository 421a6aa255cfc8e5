package server_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	"ringo/api/v1"
	"ringo/control/firewall"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/network/packet"
	vswitch "ringo/network/switch"
	"ringo/node/network"
)

func defineText(t *testing.T, c *client.Client, name, keys string) {
	t.Helper()
	_, err := c.VMs().Define(t.Context(), v1.NewDefinition{Text: "{name: " + name + ", memory: 8M, kernel: talk, " + keys + "}"})
	require.NoError(t, err)
}

func createGroup(t *testing.T, c *client.Client, g v1.FirewallGroup) []string {
	t.Helper()
	done, err := c.Firewall().CreateGroup(t.Context(), g)
	require.NoError(t, err)
	return done.Warnings
}

func allowFrom(service string, peers ...string) []v1.FirewallRule {
	return []v1.FirewallRule{{Allow: []string{service}, From: peers}}
}

// sendDatagram sends one to a port of a VM on the network lan.
func (s *site) sendDatagram(vm string, port uint16) {
	all := s.Node.Networks.List()
	from, err := all[slices.IndexFunc(all, func(w *network.Network) bool { return w.Name == "lan" })].Add(vswitch.PortConfig{})
	require.NoError(s.t, err)
	from.Connect(&nettest.Sink{Takes: nettest.All})
	mac, _, _ := s.Node.Networks.NICStats(s.FindVM(vm).Definition(), 0)
	source, to := netip.MustParseAddr("10.0.0.1"), netip.MustParseAddr("10.0.0.2")
	ip := nettest.IP(source, to, 0, nettest.UDP, nil, nettest.Datagram(source, to, 1000, port, nil))
	from.Send([]ether.Frame{nettest.Frame(nettest.Ethernet(mac, ether.MAC{2, 9}, packet.TypeIPv4, ip))})
}

// filteringSite has a NIC with a firewall.
func filteringSite(t *testing.T) *site {
	s := &site{install(t).Add("filtering"), t}
	createGroup(t, s.As("ann"), v1.FirewallGroup{Name: "web", In: allowFrom("ping")})
	defineText(t, s.As("ann"), "shop", "nics: [{network: lan, firewall: web}]")
	return s
}

func TestATagStandsForTheVMsOfAllNodes(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		onA := func() string {
			return fmt.Sprint(r.Nodes[0].Node.Networks.PeerAddresses(bundle.Peer{Tag: "app"}))
		}
		defineText(t, r.a, "db", "tags: db, nics: [{network: lan}]")
		defineText(t, r.a, "app1", "tags: app, nics: [{network: lan, addresses: 10.0.0.11}]")
		defineText(t, r.b, "app2", "tags: app, nics: [{network: lan, addresses: 10.0.0.12}]")
		defineText(t, r.c, "app3", "tags: app, nics: [{network: lan, addresses: 10.0.0.13}]")
		defineText(t, r.c, "app4", "tags: app, nics: [{network: lan}]")
		require.NoError(t, r.c.VMs().Protect(ctx, "app3", client.Any, v1.Protect{}))
		createGroup(t, r.a, v1.FirewallGroup{Name: "plain", In: allowFrom("ping")})
		time.Sleep(10 * time.Second)
		require.Equal(t, "[10.0.0.11/32]", onA(), "no rule names the tag")

		warnings := createGroup(t, r.b, v1.FirewallGroup{Name: "db", Tags: []string{"db"}, In: allowFrom("tcp/5432", "tag:app", "tag:none")})
		require.Equal(t, []string{"tag:none matches nothing, since no VM with that tag has addresses in a NIC"}, warnings)
		time.Sleep(3 * time.Second)
		require.Equal(t, "[10.0.0.11/32 10.0.0.12/32 10.0.0.13/32]", onA())
		x, err := r.a.Firewall().Get(ctx)
		require.NoError(t, err)
		require.Contains(t, x.Groups[1].Warnings, "tag:app does not match the VM app4, whose NICs have no addresses")

		// No moment passes without the address of a VM that migrates, or becomes an HA VM.
		moved := make(chan error)
		go func() {
			_, err := finish(t, r.a)(r.a.VMs().Migrate(ctx, "app1", client.Any, v1.Move{To: "b"}))
			if err == nil {
				err = r.b.VMs().Protect(ctx, "app2", client.Any, v1.Protect{})
			}
			time.Sleep(firewall.Linger + 5*time.Second)
			moved <- err
		}()
		for gaps, done := 0, false; !done; {
			select {
			case err := <-moved:
				require.NoError(t, err)
				require.Zero(t, gaps)
				done = true
			case <-time.After(10 * time.Millisecond):
				if onA() != "[10.0.0.11/32 10.0.0.12/32 10.0.0.13/32]" {
					gaps++
				}
			}
		}

		setTags(t, r.b, "app1", "[]")
		setTags(t, r.b, "app3", "[]")
		time.Sleep(3 * time.Second)
		require.Equal(t, "[10.0.0.12/32]", onA())
		verdict, err := r.c.Firewall().Test(ctx, "db", v1.FirewallProbe{Direction: "in", Service: "tcp/5432", Peer: "10.0.0.12"})
		require.NoError(t, err)
		require.Equal(t, []any{true, "db", 1}, []any{verdict.Allowed, verdict.Group, verdict.Rule})
		require.NoError(t, r.b.VMs().Delete(ctx, "app2", client.Any))
		time.Sleep(firewall.Linger + 3*time.Second)
		require.Equal(t, "[]", onA())
	})
}

func TestHitsAreSummedOverTheNodes(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx := t.Context()
		require.Empty(t, createGroup(t, r.a, v1.FirewallGroup{Name: "dns", Tags: []string{"dns"}, In: slices.Concat(allowFrom("tcp/53"), allowFrom("udp/53"))}))
		for i, n := range r.Nodes {
			s, name := &site{n, t}, fmt.Sprint("ns", i)
			defineText(t, s.As("ann"), name, "tags: dns, nics: [{network: lan, firewall: dns, connections: 256}]")
			s.act(name, v1.ActionStart)
			s.sendDatagram(name, 53)
			s.sendDatagram(name, 54)
		}
		viewer := r.Nodes[0].As("vic")
		x, err := viewer.Firewall().Get(ctx)
		require.NoError(t, err)
		require.Equal(t, []any{[]uint64{0, 3}, []string{"ns0", "ns1", "ns2"}}, []any{x.Groups[0].InHits, x.Groups[0].VMs})
		d, err := viewer.VMs().Details(ctx, "ns1")
		require.NoError(t, err)
		require.Equal(t, &v1.NICFirewall{Groups: []string{"dns"}, Connections: 1, Limit: 256, Denied: 1}, d.NICs[0].Firewall)
		metrics := (&site{r.Nodes[0], t}).metricsPage()
		require.Contains(t, metrics, `ringo_firewall_connections{vm="ns0",nic="0"} 1`)
		require.Contains(t, metrics, `ringo_firewall_dropped_packets_total{vm="ns0",nic="0",reason="denied"} 1`)

		// Of two users who have read the same version, the second is refused.
		g := x.Groups[0]
		g.Log = true
		_, err = viewer.Firewall().ChangeGroup(ctx, "dns", g.Version, g.FirewallGroup)
		refused(t, http.StatusForbidden, err)
		_, err = r.b.Firewall().ChangeGroup(ctx, "dns", g.Version, g.FirewallGroup)
		require.NoError(t, err)
		_, err = r.c.Firewall().ChangeGroup(ctx, "dns", g.Version, g.FirewallGroup)
		refused(t, http.StatusPreconditionFailed, err)

		// A user with tags tests the own VMs, and sees no others.
		succeeds(t)(r.a.Access().ChangeUser(ctx, "oli", v1.UserChange{Tags: "dns"}))
		limited, probe := r.Nodes[0].As("oli").Firewall(), v1.FirewallProbe{Direction: "in", Service: "udp/53", Peer: "2001:db8::1"}
		verdict, err := limited.Test(ctx, "ns0", probe)
		require.NoError(t, err)
		require.Equal(t, 2, verdict.Rule)
		defineText(t, r.a, "secret", "nics: [{network: lan}]")
		_, err = limited.Test(ctx, "secret", probe)
		refused(t, http.StatusForbidden, err)
		_, err = limited.Get(ctx)
		refused(t, http.StatusForbidden, err)

		r.Nodes[2].Fail()
		x, err = viewer.Firewall().Get(ctx)
		require.NoError(t, err)
		require.Equal(t, []any{[]uint64{0, 2}, []string{"c"}, "c"}, []any{x.Groups[0].InHits, x.Missing, viewer.Missing()})
	})
}

func TestGroupsBelongToTheCluster(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, a := t.Context(), &site{r.Nodes[0], t}
		require.NoError(t, a.edit("networks:", "address-sets: [{name: admins, addresses: 10.0.0.1}]\nfirewall-groups: [{name: web, tags: web, in: [{allow: any, from: admins}]}]\nnetworks:"))
		defineText(t, r.a, "shop", "tags: web, nics: [{network: lan}]")
		_, err := finish(t, r.a)(r.a.VMs().Migrate(ctx, "shop", client.Any, v1.Move{To: "b"}))
		require.ErrorContains(t, err, `would lose its firewall: this node has no firewall group "web"`)
		problems := func() string {
			n, err := r.a.Node().Get(ctx)
			require.NoError(t, err)
			return strings.Join(n.Health.Problems, "\n")
		}
		require.NoError(t, r.a.VMs().Protect(ctx, "shop", client.Any, v1.Protect{}))
		time.Sleep(time.Second)
		require.Contains(t, problems(), "the HA VM shop lacks its firewall")

		x, err := r.a.Firewall().Get(ctx)
		require.NoError(t, err)
		_, err = r.a.Firewall().ChangeGroup(ctx, "web", x.Groups[0].Version, x.Groups[0].FirewallGroup)
		require.NoError(t, err)
		require.Len(t, r.Nodes[2].Node.Config.Bundle().AddressSets, 1, "the answer waits for all nodes")
		require.NotContains(t, problems(), "firewall")

		// Their order on the nodes is the cluster's.
		require.NoError(t, a.share("firewall-groups: [{name: first, tags: web}, {name: web, tags: web}]"))
		time.Sleep(time.Second)
		require.Equal(t, []string{"first", "web"}, r.Nodes[1].Node.Config.Bundle().GroupsByTags([]string{"web"}))
	})
}

func TestAGroupOfAThousandRules(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		g := v1.FirewallGroup{Name: "large", Tags: []string{"web"}}
		for i := range 1000 {
			g.In = append(g.In, allowFrom(fmt.Sprint("tcp/", 20000+i), fmt.Sprintf("10.%d.%d.0/24", 100+i/256, i%256))...)
		}
		require.Empty(t, createGroup(t, r.a, g))
		x, err := r.c.Firewall().Get(t.Context())
		require.NoError(t, err)
		require.Equal(t, g, x.Groups[0].FirewallGroup)
		for _, rule := range g.In {
			g.Out = append(g.Out, v1.FirewallRule{Deny: rule.Allow, To: rule.From})
		}
		_, err = r.b.Firewall().ChangeGroup(t.Context(), g.Name, client.Any, g)
		require.Regexp(t, `the cluster's settings would have \d+ bytes, at most 65536`, refused(t, http.StatusUnprocessableEntity, err).Found)
	})
}

func TestNICsAndNetworksThatAreAVLAN(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		ctx, a := t.Context(), &site{r.Nodes[0], t}
		const networks = "networks: [{name: wire}, {name: dmz, on: wire, vlan: 40}, {name: old%s}]"
		require.NoError(t, a.share(fmt.Sprintf(networks, "")))
		time.Sleep(time.Second)
		defineText(t, r.a, "mail", "nics: [{network: old, vlan: 7}]")
		require.NoError(t, r.a.VMs().Protect(ctx, "mail", client.Any, v1.Protect{}))
		time.Sleep(time.Second)
		require.ErrorContains(t, a.share(fmt.Sprintf(networks, ", on: wire, vlan: 8")), "the HA VM mail could not start any more: the network old is VLAN 8")
		require.NoError(t, a.share(fmt.Sprintf(networks, ", on: wire, vlan: 7")))

		defineText(t, r.a, "shop", "nics: [{network: lan, vlan: 7, trunk: 10-12}, {network: wire, vlan: 9}]")
		a.act("shop", v1.ActionStart)
		completes(t, r.a)(r.a.VMs().Migrate(ctx, "shop", client.Any, v1.Move{To: "b", Networks: v1.NamesOf("lan=dmz")}))
		nics := r.definition("shop").NICs
		require.Equal(t, []any{"dmz", 0, "", 9}, []any{nics[0].Network, nics[0].VLAN, nics[0].Trunk, nics[1].VLAN})
	})
}

// A node that has just joined lacks its address on a network, for example.
func TestANodeHasTheFirewallWithoutTheClustersNetworks(t *testing.T) {
	onRack(t, func(t *testing.T, r *rack) {
		const text = "networks: [{name: san, roles: storage}]\nfirewall-groups: [{name: web, tags: web, in: [{deny: any}]}]"
		require.NoError(t, r.Nodes[0].Member().SetSettings(t.Context(), "", text))
		time.Sleep(time.Second)
		require.Equal(t, []string{"web"}, r.Nodes[1].Node.Config.Bundle().GroupsByTags([]string{"web"}))
		n, err := r.b.Node().Get(t.Context())
		require.NoError(t, err)
		require.Contains(t, strings.Join(n.Health.Problems, "\n"), "the node needs an address for storage")
	})
}
