package member_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv/cpuid"
	"ringo/node"
	"ringo/node/migration"
	"ringo/x86"
)

// with gives a machine's processor other features in ECX of leaf 1, and another vendor.
func with(ecx uint32, vendor cpuid.Vendor) func(*node.Host) {
	return func(h *node.Host) {
		old := h.HV.CPUID
		h.HV.CPUID = func(leaf, sub uint32) (a, b, c, d uint32) {
			a, b, c, d = old(leaf, sub)
			if leaf == 1 {
				c |= ecx
			}
			if leaf == 0 && vendor == cpuid.Intel {
				b, c, d = 0x756E6547, 0x6C65746E, 0x49656E69
			}
			return a, b, c, d
		}
	}
}

// TestBaseline: guests see what all nodes have, from their next start on, and are kept from
// nodes that have less than what they have seen.
func TestBaseline(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		r.customize = with(x86.CPUID1ECXSSSE3|x86.CPUID1ECXSSE41, cpuid.AMD)
		a := r.add("a")
		r.customize = with(x86.CPUID1ECXSSSE3, cpuid.AMD)
		b := r.add("b")
		r.customize = with(x86.CPUID1ECXSSE41, cpuid.Intel)
		c := r.add("c")
		require.Zero(t, a.Processors())
		require.NoError(t, a.Create("office"))
		for name, text := range map[string]string{"web": web, "own": "name: own\nmemory: 8M\nkernel: talk\ncpuid: {baseline: host}\n", "less": "name: less\nmemory: 8M\nkernel: talk\ncpuid: {hide: [pni]}\n"} {
			require.NoError(t, a.Define(t.Context(), state.VM{Name: name, Definition: text, On: true}))
		}
		time.Sleep(5 * time.Second)
		seen := func(m *machine, vm string) *cpuid.Baseline {
			v, err := m.Node.VMs.Find(vm)
			require.NoError(t, err)
			return v.CPU()
		}
		require.Subset(t, seen(a, "web").Features, []string{"pni", "ssse3", "sse4_1"})
		require.NotContains(t, seen(a, "less").Features, "pni")
		require.Nil(t, seen(a, "own"), "it has a baseline of its own")

		b.join(t, a)
		common := b.Processors().Common
		require.Contains(t, common.Features, "ssse3")
		require.NotContains(t, common.Features, "sse4_1")
		require.Equal(t, cpuid.AMD, common.Vendor)
		require.Contains(t, seen(a, "web").Features, "sse4_1", "it runs on with what it has seen")
		require.ErrorContains(t, a.Migrate(t.Context(), "web", "b", lineTo(b, -1), migration.Options{}), "the processor lacks sse4_1; it can migrate after it was stopped and started")
		restart := func() *machine {
			require.NoError(t, a.SetPower(t.Context(), "web", false))
			require.NoError(t, a.SetPower(t.Context(), "web", true))
			time.Sleep(time.Second)
			return owner(t, "web", a, b, c)
		}
		at := restart()
		require.Equal(t, common, seen(at, "web"))
		to := other([]*machine{a, b}, at)
		require.NoError(t, at.Migrate(t.Context(), "web", to.name, lineTo(to, -1), migration.Options{}))
		time.Sleep(time.Second)
		require.Equal(t, common, seen(to, "web"), "it has come with that")

		c.join(t, b)
		require.ErrorContains(t, to.Migrate(t.Context(), "web", "c", lineTo(c, -1), migration.Options{}), "lacks ssse3")
		at = restart()
		require.Equal(t, cpuid.Intel, seen(at, "web").Vendor)
		for _, m := range []*machine{a, b, c} {
			if m != at {
				require.NoError(t, at.Migrate(t.Context(), "web", m.name, lineTo(m, -1), migration.Options{}))
				time.Sleep(time.Second)
				at = m
			}
		}
		for _, m := range []*machine{a, b, c} {
			m.cut()
		}
	})
}

// TestAnEarlierVersion has a member that does not say what its processor has. As long as that member is there,
// guests see the processor of their own node.
func TestAnEarlierVersion(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		require.NoError(t, a.Create("office"))
		time.Sleep(5 * time.Second)
		require.NotNil(t, a.Processors().Common)
		_, err := a.Invite(t.Context(), state.Member{Name: "b"})
		require.NoError(t, err)
		require.NotNil(t, a.Processors().Common, "it has not come yet")
		b.join(t, a)
		require.NotNil(t, a.Processors().Common, "it says so as soon as it is there")

		time.Sleep(5 * time.Second)
		member.Forget(b.Member, "a") // as an earlier version does that sends its state
		require.Equal(t, []string{"a"}, b.Processors().Unreported)
		require.Nil(t, b.Processors().Common)
		require.NoError(t, b.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
		time.Sleep(5 * time.Second)
		require.Nil(t, b.Processors().Common)
		b.cut()
		b.boot() // and is replaced by a later one
		time.Sleep(10 * time.Second)
		require.NoError(t, b.View(func(v agent.View) { require.NotNil(t, v.Members["a"].Processor) }))
		require.NotNil(t, b.Processors().Common)
		a.cut()
		b.cut()
	})
}
