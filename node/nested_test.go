package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/hvtest"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/vm"
)

const nestedVM = "vms: [{name: lab, memory: 8M, kernel: talk, nested: true, disks: [{volume: main/lab}]}]"

// otherVM gives a destination's bundle the kernel.
const otherVM = "vms: [{name: other, memory: 8M, kernel: talk}]"

// The features of VT-x are in no CPUID leaf, so nothing else keeps or compares them.
var fewFeatures, manyFeatures = []string{"vmx", "vmx_ept"}, []string{"vmx", "vmx_ept", "vmx_vpid"}

// nestingNode returns a node that offers fewFeatures, and its backend. change may be nil.
func nestingNode(t *testing.T, name, vms string, change func(*hv.Host, *hvtest.Fake)) (*node.Node, *hvtest.Fake) {
	m := nodetest.NewMachine(t, 64<<20)
	m.AddDisk(1 << 20)
	m.AddDisk(128 << 20)
	fake := m.Host.HV.Backend.(*hvtest.Fake)
	fake.Nested = fewFeatures
	if change != nil {
		change(&m.Host.HV, fake)
	}
	n, _ := m.NewNode(t, "node: {name: "+name+", state: sdb}\npools: [{name: main, device: sdc}]\n"+vms)
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, _ := p.Use()
	if vms == nestedVM {
		require.NoError(t, open.Create("lab", 256<<10))
	}
	return n, fake
}

func startNested(t *testing.T, n *node.Node) *vm.VM {
	v, err := n.VMs.Find("lab")
	require.NoError(t, err)
	require.NoError(t, v.Start())
	synctest.Wait()
	return v
}

func forbidNesting(h *hv.Host, _ *hvtest.Fake) { h.NoNesting = true }

func TestForbiddenNestingKeepsTheVMOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, _ := nestingNode(t, "a", nestedVM, forbidNesting)
		require.ErrorContains(t, n.VMs.List()[0].Start(), "nested=off")
		require.EqualValues(t, 64<<20, n.Memory.Usage().Free)

		from, _ := nestingNode(t, "b", nestedVM, nil)
		to, _ := nestingNode(t, "c", otherVM, forbidNesting)
		require.ErrorContains(t, from.Migrations.Migrate(t.Context(), "lab", nodetest.Dialer(to, nil), migration.Options{To: "c"}), "nested=off")
	})
}

func TestNestedMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, _ := nestingNode(t, "a", nestedVM, nil)
		startNested(t, from)
		for want, change := range map[string]func(*hv.Host, *hvtest.Fake){
			"nested=off":                            forbidNesting,
			"has seen VT-x, and the host has AMD-V": func(_ *hv.Host, f *hvtest.Fake) { f.Nested = []string{"svm", "npt"} },
			"lacks vmx_ept":                         func(_ *hv.Host, f *hvtest.Fake) { f.Nested = f.Nested[:1] },
			"needs the guest's TSC":                 func(h *hv.Host, f *hvtest.Fake) { h.TSCHz, f.NoTSCScaling = 2*h.TSCHz, true },
		} {
			to, _ := nestingNode(t, "b", otherVM, change)
			require.ErrorContains(t, from.Migrations.Migrate(t.Context(), "lab", nodetest.Dialer(to, nil), migration.Options{To: "b", Check: true}), want)
		}

		to, _ := nestingNode(t, "b", otherVM, func(h *hv.Host, f *hvtest.Fake) { h.TSCHz, f.Nested = 2*h.TSCHz, manyFeatures })
		require.NoError(t, from.Migrations.Migrate(t.Context(), "lab", nodetest.Dialer(to, nil), migration.Options{To: "b"}))
		synctest.Wait()
		v, err := to.VMs.Find("lab")
		require.NoError(t, err)
		require.Equal(t, fewFeatures, v.Machine().Nested())
		require.NoError(t, v.Stop())
		require.Equal(t, manyFeatures, startNested(t, to).Machine().Nested())
	})
}

func TestSnapshotsKeepNestedFeatures(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, fake := nestingNode(t, "a", nestedVM, nil)
		v := startNested(t, n)
		require.NoError(t, nodetest.Take(t, n, "lab", "one", false))

		fake.Nested = fewFeatures[:1]
		require.ErrorContains(t, nodetest.Revert(t, n, "lab", "one"), "lacks vmx_ept")
		require.Equal(t, hv.StateRunning, v.Status().State, "it is refused before anything changes")

		fake.Nested = manyFeatures
		require.NoError(t, nodetest.Revert(t, n, "lab", "one"))
		require.Equal(t, fewFeatures, v.Machine().Nested())
		require.NoError(t, n.Hibernation.Hibernate(t.Context(), v, snapshot.Options{Progress: func(uint64) {}}))
		require.Equal(t, fewFeatures, startNested(t, n).Machine().Nested())
	})
}
