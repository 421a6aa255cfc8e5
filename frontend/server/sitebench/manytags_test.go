package sitebench

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/cluster/agent"
	"ringo/cluster/member"
	"ringo/network/conntrack"
	"ringo/testkit/tier"
)

// addressOf leaves a gap after each address, so that a widened rule shows.
func addressOf(vm int) netip.Addr {
	return netip.AddrFrom4([4]byte{10, 9, byte(vm / 100), byte(2 + vm%100*2)})
}

// copyTagged is copyRecords that gives each copy an address. Every other copy has the tag staging instead of production.
func (s *site) copyTagged(vms int) {
	s.copyRecords(vms)
	for _, n := range s.rack.Nodes {
		_, err := member.Read(n.Member(), func(v agent.View) bool {
			for _, x := range v.VMs {
				var i int
				if _, err := fmt.Sscanf(x.Name, "app-copied-%d", &i); err == nil {
					tag := []string{"production", "staging"}[i%2]
					x.Definition = fmt.Sprintf("{name: %s, memory: 2M, kernel: talk, tags: [%s], nics: [{network: lan, addresses: [%v]}]}", x.Name, tag, addressOf(i))
				}
			}
			return true
		})
		require.NoError(s.t, err)
	}
	s.edit(s.admins[0], s.vms[0])
}

func TestTagsOfTwoThousandVMs(t *testing.T) {
	tier.Long(t)
	const vms, groups = 2000, 20
	onSmallLUNs(t, 3, func(s *site) {
		ctx, c := s.t.Context(), s.admins[0]
		s.addVMsOn(0, 1, 0)
		s.copyTagged(vms)
		costs := map[string]cost{}
		time.Sleep(time.Minute)
		measure := func(what string, f func()) {
			x := costOf(func() {
				f()
				time.Sleep(2 * time.Second)
			})
			costs[what] = x
			s.t.Logf("%s: %v, %d KiB", what, x.cpu, x.allocated>>10)
		}
		defined := 0
		measureAll := func() {
			measure("idle", func() {})
			defined++
			d := definitionOf(fmt.Sprint("new", defined))
			d.NICs[0].Addresses = []string{addressOf(vms + 2*defined).String()}
			measure("define", func() {
				_, err := c.VMs().Create(ctx, d)
				require.NoError(s.t, err)
			})
			s.act(c, s.vms[0], v1.ActionStop)
			measure("start an HA VM", func() { s.act(c, s.vms[0], v1.ActionStart) })
			measure("list the groups", func() { s.get(c, "/v1/firewall") })
			measure("list them again", func() { s.get(c, "/v1/firewall") })
		}
		measureAll()
		for i := range groups {
			port := fmt.Sprint("tcp/", 1000+i)
			g := v1.FirewallGroup{Name: fmt.Sprint("g", i), Tags: []string{"production"}, In: []v1.FirewallRule{
				{Deny: []string{"any"}, From: []string{"tag:staging"}},
				{Allow: []string{port}, From: []string{"tag:production"}},
			}}
			if i < groups-1 && i >= 4 { // production is in five groups
				g.Tags = []string{g.Name}
			}
			create := func() {
				_, err := c.Firewall().CreateGroup(ctx, g)
				require.NoError(s.t, err)
			}
			if i == groups-1 {
				measure("create a group", create)
			} else {
				create()
			}
		}
		measureAll()
		assert.Less(s.t, costs["list the groups"].cpu, 4*costs["list them again"].cpu, "the search for overrides after a VM has changed")

		v := &bundle.VM{NICs: []bundle.NIC{{Firewall: []string{"g5"}}}}
		for _, n := range s.rack.Nodes {
			allows := func(a netip.Addr) bool {
				k := conntrack.Tuple{Remote: conntrack.AddrOf(a), Protocol: 6, LocalPort: 1005}
				return n.Node.Networks.Decide(v, 0, &k, conntrack.In).Allow
			}
			for i := 1; i < vms; i++ {
				require.Equal(s.t, i%2 == 0, allows(addressOf(i)), "VM %d on %s", i, n.Name)
				require.False(s.t, allows(addressOf(i).Next()))
			}
			require.True(s.t, allows(addressOf(vms+2*defined)), "a VM without HA, on %s", n.Name)
		}
	})
}

func TestAGroupWarnsBrieflyOfManyVMsWithoutAddresses(t *testing.T) {
	tier.Long(t)
	onSmallLUNs(t, 2, func(s *site) {
		s.addVMsOn(0, 1, 0)
		s.copyRecords(2000)
		g := v1.FirewallGroup{Name: "db", In: []v1.FirewallRule{{Allow: []string{"tcp/5432"}, From: []string{"tag:production"}}}}
		done, err := s.admins[0].Firewall().CreateGroup(s.t.Context(), g)
		require.NoError(s.t, err)
		assert.Less(s.t, len(done.Warnings), 20, "warnings, of %d bytes", len(strings.Join(done.Warnings, "\n")))
	})
}

// An owner's quota counts only her own VMs, so it must not cost much more than a list of all VMs.
func TestAnOwnersQuotaAmongTwoThousandVMs(t *testing.T) {
	tier.Long(t)
	onSmallLUNs(t, 2, func(s *site) {
		ctx := s.t.Context()
		s.addVMsOn(0, 1, snapshotsPerVM)
		d := definitionOf("hers")
		d.Tags = []string{"lab"}
		_, err := s.admins[0].VMs().Create(ctx, d)
		require.NoError(s.t, err)
		quota := v1.Quota{VCPUs: 8, Memory: 1 << 30, Space: 1 << 40}
		_, err = s.admins[0].Access().ChangeUser(ctx, "oli", v1.UserChange{Role: v1.RoleOwn, Tags: "lab", Quota: &quota})
		require.NoError(s.t, err)
		s.copyRecords(2000)
		owner := s.rack.Nodes[0].As("oli")
		ask := func() {
			q, err := owner.Access().Quota(ctx)
			require.NoError(s.t, err)
			require.Equal(s.t, 1, q.Used.VCPUs)
		}
		first := costOf(ask)
		time.Sleep(5 * time.Second)
		again, list := costOf(ask), s.request("/v1/vms?cluster=true")
		s.t.Logf("the quota takes %+v at first, and %+v then; the list of all VMs %+v", first, again, list)
		assert.Less(s.t, again.allocated, 2*list.allocated)
		_, err = owner.VMs().Act(ctx, s.vms[0], client.Any, v1.ActionStop)
		require.Error(s.t, err, "it is not hers")
	})
}
