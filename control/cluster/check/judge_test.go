package check

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/node/health"
)

// fake is a node whose probes succeed, but for those in outcomes and deaf.
type fake struct {
	status   v1.Node
	facts    v1.CheckFacts
	member   v1.Member
	ahead    time.Duration
	slow     time.Duration     // until it begins with beacons
	errs     map[string]error  // by method
	outcomes map[string]string // by HOST, or HOST:PORT
	deaf     map[string]string // by NETWORK/PEER: "all" or "full"
}

func newFake(id int) *fake {
	own := func(subnet int) []string { return []string{fmt.Sprintf("10.0.%d.%d/24", subnet, id), "fe80::1/64"} }
	uplinks, used := []string{"eth0", "eth1"}, []v1.Port{{}}
	return &fake{
		status: v1.Node{Software: "0.4", Level: "0.4", Machine: v1.Machine{Backend: "svm"}},
		member: v1.Member{Processor: &v1.Processor{}},
		facts: v1.CheckFacts{
			Networks: []v1.Network{
				{Name: "lan", MTU: 1500, Uplinks: uplinks, VLAN: 10, Addresses: own(10), Ports: used, Roles: []string{"management", "heartbeat"},
					Bond: &v1.Bond{Mode: "lacp", Members: []v1.BondMember{{NIC: "eth0", State: "active"}, {NIC: "eth1", State: "active"}}}},
				{Name: "san", MTU: 9000, Uplinks: uplinks, On: "lan", VLAN: 30, GuestVLAN: 30, Addresses: own(30), Ports: used, Roles: []string{"storage"}},
				{Name: "dmz", MTU: 1500, Uplinks: uplinks, On: "lan", VLAN: 40, GuestVLAN: 40, Roles: []string{"guests"}},
				{Name: "lab", MTU: 1500, Addresses: []string{"192.168.50.1/24"}, Roles: []string{"guests"}},
			},
			NICs:      []v1.NIC{{Name: "eth0", Speed: 10000}, {Name: "eth1", Speed: 10000}},
			Gateways:  map[string][]string{"lan": {"10.0.10.254"}},
			Portals:   []v1.CheckPortal{{SAN: "array", Address: "10.0.30.100:3260", Network: "san"}},
			Witnesses: map[string]string{"w": ""},
		},
		errs: map[string]error{}, outcomes: map[string]string{}, deaf: map[string]string{},
	}
}

func (f *fake) Status(context.Context) (v1.Node, error) {
	f.status.Time = time.Now().Add(f.ahead)
	return f.status, f.errs["status"]
}

func (f *fake) Facts(context.Context) (v1.CheckFacts, error) { return f.facts, f.errs["facts"] }

func (f *fake) Probe(_ context.Context, p v1.Probes) (all []v1.PingResult, _ error) {
	for _, x := range p.Pings {
		to := strings.TrimSuffix(fmt.Sprint(x.Host, ":", x.Port), ":0")
		r := v1.PingResult{Outcome: v1.PingOK, Sent: 3, Received: 3}
		if outcome := f.outcomes[to]; outcome == "lossy" {
			r.Received = 2
		} else if outcome != "" {
			r = v1.PingResult{Outcome: outcome, Fix: "fix it"}
		}
		r.Text = fmt.Sprint(to, " ", x.Size, " ", r.Outcome)
		all = append(all, r)
	}
	return all, f.errs["probe"]
}

func (f *fake) Beacons(_ context.Context, b v1.Beacons) (all []v1.BeaconsHeard, _ error) {
	time.Sleep(f.slow + beaconTime)
	for _, name := range b.Networks {
		h := v1.BeaconsHeard{Network: name}
		for _, peer := range b.Peers {
			switch f.deaf[name+"/"+peer] {
			case "":
				h.Full = append(h.Full, peer)
				fallthrough
			case "full":
				h.Small = append(h.Small, peer)
			}
		}
		all = append(all, h)
	}
	return all, f.errs["beacons"]
}

// checkFakes returns the findings as lines.
func checkFakes(t *testing.T, nodes map[string]*fake, vms ...v1.ClusterVM) (ok bool, passed, others []string) {
	s := &survey{cluster: &v1.Cluster{VMs: vms, Members: []v1.Member{{Name: "w", Witness: true}}}}
	for _, name := range []string{"a", "b", "c"}[:len(nodes)] {
		nodes[name].member.Name = name
		s.nodes, s.cluster.Members = append(s.nodes, &nodeInfo{name: name}), append(s.cluster.Members, nodes[name].member)
	}
	synctest.Test(t, func(t *testing.T) { s.gather(t.Context(), func(name string) participant { return nodes[name] }) })
	x := judge(s)
	for _, f := range x.Findings {
		require.Equal(t, f.State != v1.CheckPassed, f.Fix != "", f.Text)
		if f.State == v1.CheckPassed {
			passed = append(passed, f.Check+": "+f.Text)
		} else {
			others = append(others, fmt.Sprintf("%s %s %s: %s", f.State, f.Check, f.Node, f.Text))
		}
	}
	return x.OK, passed, others
}

func threeFakes() map[string]*fake {
	return map[string]*fake{"a": newFake(1), "b": newFake(2), "c": newFake(3)}
}

func TestAllIsWell(t *testing.T) {
	ok, passed, others := checkFakes(t, threeFakes())
	require.True(t, ok)
	require.Empty(t, others)
	require.Equal(t, []string{
		"nodes: answering: a, b, c",
		"uplinks: uplinks that work: 6",
		"addresses: addresses of nodes for which no other machine answers: 6",
		"paths: paths between nodes that carry the full MTU: 12",
		"vlans: paths between nodes in guests' VLANs that carry the full MTU: 6",
		"networks: networks that are alike on a, b, c: 4",
		"gateways: paths to gateways that work: 3",
		"storage: paths to portals that take connections and carry the full MTU: 3",
		"witness: links to a witness that work: 3",
		"clocks: the clocks of a, b, c differ by at most 1ms",
		"versions: Ringo 0.4 at level 0.4 on a, b, c",
		"processors: the nodes have a common CPU baseline, and no VM is barred from one",
	}, passed)
}

func TestSingleNode(t *testing.T) {
	ok, passed, others := checkFakes(t, map[string]*fake{"a": newFake(1)})
	require.True(t, ok)
	require.Empty(t, others)
	require.NotRegexp(t, `(?m)^(paths|vlans|networks|clocks|processors):`, strings.Join(passed, "\n"))
}

func TestBarredVM(t *testing.T) {
	ok, _, others := checkFakes(t, threeFakes(), v1.ClusterVM{Name: "web", Node: "a", Barred: []string{"c"}})
	require.False(t, ok)
	require.Equal(t, []string{"failed processors a: the VM web has seen CPU features that c lacks, and cannot migrate there"}, others)
}

// TestFindings changes node b. want has the beginning of each finding.
func TestFindings(t *testing.T) {
	const lan, san, dmz, lab = 0, 1, 2, 3
	broken := errors.New("broken")
	for name, c := range map[string]struct {
		change func(b *fake, w []v1.Network)
		want   []string
	}{
		"silent": {func(b *fake, _ []v1.Network) { b.errs["status"] = context.DeadlineExceeded },
			[]string{"not-checked nodes b: nothing is checked on it or towards it: it does not answer"}},
		"earlier release": {func(b *fake, _ []v1.Network) {
			b.errs["facts"], b.status.Software, b.status.Level = &v1.Error{Status: 404, Code: errcode.NoRoute}, "0.3", ""
		}, []string{"not-checked nodes b: its networks and storage are not checked: Ringo 0.3 cannot", "warning versions : the versions differ: 0.4 on a, c; 0.3 on b"}},
		"no facts":   {func(b *fake, _ []v1.Network) { b.errs["facts"] = broken }, []string{"not-checked nodes b: its networks and storage are not checked: broken"}},
		"no pings":   {func(b *fake, _ []v1.Network) { b.errs["probe"] = broken }, []string{"not-checked nodes b: the paths from it are not checked: broken"}},
		"no beacons": {func(b *fake, _ []v1.Network) { b.errs["beacons"] = broken }, []string{"not-checked vlans b: "}},
		"no lease":   {func(b *fake, _ []v1.Network) { b.status.Health.NotReady = true }, []string{"failed nodes b: it has no lease"}},

		"small MTU": {func(b *fake, _ []v1.Network) { b.outcomes["10.0.30.1"] = v1.PingTooLarge }, []string{"failed paths b: to a on the network san: 10.0.30.1 9000 too-large"}},
		"loss":      {func(b *fake, _ []v1.Network) { b.outcomes["10.0.10.3"] = "lossy" }, []string{"warning paths b: to c on the network lan"}},
		"other MTU": {func(_ *fake, w []v1.Network) { w[san].MTU = 1500 }, []string{"failed networks : the MTUs of the network san differ: 9000 on a, c; 1500 on b"}},
		"wrong VLAN": {func(b *fake, w []v1.Network) { w[san].VLAN, b.outcomes["10.0.30.1"] = 31, v1.PingNoNeighbour },
			[]string{"failed paths b: to a", "failed networks : the VLANs of the network san differ: 30 on a, c; 31 on b"}},
		"routed site": {func(_ *fake, w []v1.Network) { w[san].VLAN, w[san].Addresses = 31, []string{"10.0.31.2/24"} },
			[]string{"warning networks : the VLANs", "warning networks : the subnets of the network san differ: 10.0.30.0/24 on a, c; 10.0.31.0/24 on b"}},
		"other roles":       {func(_ *fake, w []v1.Network) { w[san].Roles = []string{"migration"} }, []string{"warning networks : the roles"}},
		"lacks a network":   {func(b *fake, w []v1.Network) { b.facts.Networks = slices.Delete(w, san, san+1) }, []string{"failed networks b: it lacks the network san of a, c"}},
		"lacks an idle one": {func(b *fake, w []v1.Network) { b.facts.Networks = w[:lab] }, []string{"warning networks b: it lacks the network lab"}},
		"lacks an uplink":   {func(_ *fake, w []v1.Network) { w[dmz].Uplinks = nil }, []string{"failed networks b: its network dmz has no uplink"}},
		"lacks an address":  {func(_ *fake, w []v1.Network) { w[san].Addresses = nil }, []string{"failed networks b: it has no address on the network san"}},
		"same address":      {func(_ *fake, w []v1.Network) { w[san].Addresses[0] = "10.0.30.1/24" }, []string{"failed addresses : a, b have the same address 10.0.30.1 on the network san"}},
		"foreign duplicate": {func(b *fake, _ []v1.Network) { b.outcomes["10.0.30.2"] = v1.PingDuplicate }, []string{"failed addresses b: network san: 10.0.30.2"}},

		"guests' VLAN": {func(b *fake, _ []v1.Network) { b.deaf["dmz/a"], b.deaf["dmz/c"] = "all", "full" },
			[]string{"failed vlans b: guests on the network dmz get no frames from a in VLAN 40", "failed vlans b: guests on the network dmz get small frames from c, but none with 1500"}},
		"late beacons": {func(b *fake, _ []v1.Network) { b.deaf["dmz/a"], b.slow = "all", beaconTime }, []string{"not-checked vlans b: VLAN 40 of the network dmz is not checked"}},

		"link down":  {func(_ *fake, w []v1.Network) { w[lan].Bond.Members[1].State = "down" }, []string{"failed uplinks b: the uplink eth1 of the network lan has no link"}},
		"no LACPDUs": {func(_ *fake, w []v1.Network) { w[lan].Bond.Members[1].State = "no-partner" }, []string{"failed uplinks b: the uplink eth1 of the network lan gets no"}},
		"other LAG":  {func(_ *fake, w []v1.Network) { w[lan].Bond.Members[1].State = "standby" }, []string{"failed uplinks b: the uplink eth1 of the network lan is not in"}},
		"standby": {func(_ *fake, w []v1.Network) {
			w[lan].Bond.Members[1].State, w[lan].Bond.Mode = "standby", "active-backup"
		}, nil},
		"fallback": {func(_ *fake, w []v1.Network) { w[lan].Bond.Members[1].State, w[lan].Bond.Fallback = "no-partner", true }, []string{"failed uplinks b: the network lan has no LACP partner"}},
		"speeds":   {func(b *fake, _ []v1.Network) { b.facts.NICs[1].Speed = 1000 }, []string{"warning uplinks b: the uplinks of the network lan have 1000 and 10000"}},
		"one NIC":  {func(_ *fake, w []v1.Network) { w[lan].Uplinks = []string{"eth0"} }, []string{"warning uplinks b: its heartbeats depend on the one NIC eth0"}},
		"strays": {func(b *fake, _ []v1.Network) {
			b.status.Health.Details = []v1.HealthProblem{{Kind: "bond", Object: "network lan", Text: "it loses frames; set bond: static"}, {Kind: "pool-full"}}
		}, []string{"failed uplinks b: it loses frames"}},
		"outdated settings": {func(b *fake, _ []v1.Network) {
			b.status.Health.Details = []v1.HealthProblem{{Kind: "settings", Text: "the cluster's networks cannot be taken over"}}
		}, []string{"failed networks b: the cluster's networks cannot be taken over"}},
		"NAT": {func(b *fake, _ []v1.Network) {
			b.status.Health.Details = []v1.HealthProblem{{Kind: "nat", Text: "the NAT network lab has no way out; set nat-via"}}
		}, []string{"warning networks b: the NAT network lab has no way out"}},

		"no gateway":        {func(b *fake, _ []v1.Network) { b.outcomes["10.0.10.254"] = v1.PingNoNeighbour }, []string{"failed gateways b: to the gateway on the network lan"}},
		"silent gateway":    {func(b *fake, _ []v1.Network) { b.outcomes["10.0.10.254"] = v1.PingTimeout }, nil},
		"rejecting gateway": {func(b *fake, _ []v1.Network) { b.outcomes["10.0.10.254"] = v1.PingUnreachable }, nil},
		"closed portal": {func(b *fake, _ []v1.Network) {
			b.outcomes["10.0.30.100:3260"], b.outcomes["10.0.30.100"] = v1.PingRefused, v1.PingTimeout
		},
			[]string{"failed storage b: to the SAN array on the network san: 10.0.30.100:3260 0 refused"}},
		"portal's MTU":  {func(b *fake, _ []v1.Network) { b.outcomes["10.0.30.100"] = v1.PingTooLarge }, []string{"failed storage b: to the SAN array on the network san: 10.0.30.100 9000"}},
		"silent portal": {func(b *fake, _ []v1.Network) { b.outcomes["10.0.30.100"] = v1.PingTimeout }, []string{"warning storage b: the MTU to the SAN array is unknown"}},
		"no storage":    {func(b *fake, _ []v1.Network) { b.facts.Portals[0].Network = "" }, []string{"failed storage b: no network leads to the SAN array"}},
		"witness":       {func(b *fake, _ []v1.Network) { b.facts.Witnesses["w"] = "refused" }, []string{"failed witness b: it does not reach the witness w: refused"}},

		"close clock":  {func(b *fake, _ []v1.Network) { b.ahead = time.Second }, nil},
		"early clock":  {func(b *fake, _ []v1.Network) { b.ahead = 5 * time.Second }, []string{"warning clocks : the clock of b is 5s ahead of that of a"}},
		"wrong clock":  {func(b *fake, _ []v1.Network) { b.ahead = -time.Hour }, []string{"failed clocks : the clock of a is 1h0m0s ahead of that of b"}},
		"not final":    {func(b *fake, _ []v1.Network) { b.status.CanGoBack, b.status.Level = true, "0.3" }, []string{"warning versions : the upgrade is not final", "warning versions : the levels differ"}},
		"no VMs":       {func(b *fake, _ []v1.Network) { b.status.Machine.Backend = "" }, []string{"failed processors b: it cannot run VMs"}},
		"unknown CPU":  {func(b *fake, _ []v1.Network) { b.member.Processor = nil }, []string{"not-checked processors b: "}},
		"CPU features": {func(b *fake, _ []v1.Network) { b.member.Lacks = []string{"aes"} }, []string{"warning processors b: it alone lacks these CPU features: aes"}},
	} {
		t.Run(name, func(t *testing.T) {
			nodes := threeFakes()
			c.change(nodes["b"], nodes["b"].facts.Networks)
			ok, _, got := checkFakes(t, nodes)
			require.True(t, slices.EqualFunc(got, c.want, strings.HasPrefix), "%q", got)
			require.Equal(t, !slices.ContainsFunc(c.want, func(s string) bool { return !strings.HasPrefix(s, "warning") }), ok)
		})
	}
}

// TestTrunkWithoutUntaggedVLAN: the default roles allow guests on a network that has only the node's VLAN.
func TestTrunkWithoutUntaggedVLAN(t *testing.T) {
	nodes := threeFakes()
	for _, n := range nodes {
		n.facts.Networks[0].Roles = []string{"management", "guests"}
	}
	nodes["b"].deaf["lan/a"] = "all"
	ok, _, got := checkFakes(t, nodes)
	require.True(t, ok)
	require.Equal(t, []string{"warning vlans b: guests on the network lan get no frames from a in the untagged VLAN"}, got)
}

func TestHardeningListsEachDefenceOnce(t *testing.T) {
	careful := v1.NodeSecurity{Signatures: v1.SignaturesRequired, Secrets: v1.SecretsSealed, ConsoleLogin: true, Syslog: true}
	s := &survey{users: keys.Directory{Users: []keys.User{{Name: "ann", Role: v1.RoleAdminister, Password: "x", TOTP: "y"}}}}
	for _, name := range []string{"a", "b", "c"} {
		s.nodes = append(s.nodes, &nodeInfo{name: name, status: &v1.Node{Slot: "a", Security: new(careful)}})
	}
	require.Empty(t, hardening(s))

	smt := health.Warningf(health.Mitigation, "", "threads leak").Suggest(remedy.AddBootOption.For("smt=off"))
	for _, n := range s.nodes[:2] {
		n.status.Security = &v1.NodeSecurity{Signatures: v1.SignaturesOptional, Secrets: v1.SecretsPlain}
		n.status.Health.Details = []v1.HealthProblem{{Kind: string(smt.Kind), Text: smt.Text, Advice: smt.Advice}}
	}
	s.nodes[2].status.Security = nil // of release 0.4
	s.users.Users[0].TOTP = ""
	var texts []string
	for _, f := range hardening(s) {
		require.Contains(t, f.Fix, "ringoctl", f.Text)
		texts = append(texts, f.Text)
	}
	require.Equal(t, []string{
		"a, b: any administrator's login can install any image",
		"a, b: the console asks for no login",
		"a, b: the boot disk has the installation's secrets in plaintext",
		"a, b: the audit log has no copy outside the node",
		"a, b: threads leak",
		"a password alone lets these administrators in: ann",
	}, texts)
}
