package member_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/agent"
	"ringo/cluster/core"
	"ringo/cluster/core/state"
	"ringo/hv/cpuid"
	"ringo/hv/hvtest"
	"ringo/node"
	"ringo/node/migration"
	"ringo/x86"
)

func TestNestedVMInAMixedCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		add := func(name string, vendor cpuid.Vendor, ecx uint32, nested ...string) *machine {
			r.customize = func(h *node.Host) {
				with(ecx, vendor)(h)
				h.HV.Backend.(*hvtest.Fake).Nested = nested
			}
			return r.add(name)
		}
		flat := add("a", cpuid.AMD, 0)
		newer := add("b", cpuid.AMD, x86.CPUID1ECXSSSE3, "svm", "npt", "nrip_save")
		older := add("c", cpuid.AMD, x86.CPUID1ECXSSSE3, "svm", "npt")
		intel := add("d", cpuid.Intel, 0, "vmx", "vmx_ept")
		require.NoError(t, flat.Create("office"))
		require.NoError(t, flat.Define(t.Context(), state.VM{Name: "lab", Definition: "name: lab\nmemory: 8M\nkernel: talk\nnested: true\n", On: true}))
		time.Sleep(5 * time.Second)
		var why string
		require.NoError(t, flat.View(func(v agent.View) {
			why = core.WhyUnschedulable(v.State, v.Named("lab"), func(string) bool { return true })
		}))
		require.Equal(t, "without nested virtualization: a", why)
		require.Zero(t, flat.VM("lab").Epoch, "it was never assigned")

		require.NoError(t, flat.SetPower(t.Context(), "lab", false))
		for _, m := range []*machine{newer, older, intel} {
			m.join(t, flat)
		}
		runs := func(m *machine, vendor cpuid.Vendor, nested ...string) []string {
			time.Sleep(5 * time.Second)
			v, err := m.Node.VMs.Find("lab")
			require.NoError(t, err)
			require.Equal(t, []any{vendor, nested}, []any{v.CPU().Vendor, v.Machine().Nested()})
			return v.CPU().Features
		}
		time.Sleep(5 * time.Second)
		require.NoError(t, flat.SetPower(t.Context(), "lab", true))
		require.Contains(t, runs(newer, cpuid.AMD, "svm", "npt"), "ssse3", "nodes that it cannot migrate to do not count")
		require.Empty(t, flat.Processors().Common.Nested)

		migrate := func(from, to *machine) error {
			return from.Migrate(t.Context(), "lab", to.Self(), lineTo(to, -1), migration.Options{})
		}
		require.ErrorContains(t, migrate(newer, intel), "the guest has seen AMD-V, and the host has VT-x")
		require.ErrorContains(t, migrate(newer, flat), "cannot offer nested virtualization")
		require.NoError(t, migrate(newer, older))
		runs(older, cpuid.AMD, "svm", "npt")

		require.NoError(t, flat.SetPower(t.Context(), "lab", false))
		time.Sleep(5 * time.Second)
		v := *flat.VM("lab")
		v.Nodes = []string{"a", "d"}
		require.NoError(t, flat.Define(t.Context(), v))
		require.NoError(t, flat.SetPower(t.Context(), "lab", true))
		runs(intel, cpuid.Intel, "vmx", "vmx_ept")
	})
}
