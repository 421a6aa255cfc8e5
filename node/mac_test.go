package node_test

import (
	"net"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/store"
)

func macs(t *testing.T, n *node.Node, vm string) (all []string) {
	t.Helper()
	v, err := n.VMs.Find(vm)
	require.NoError(t, err)
	for i := range v.Definition().NICs {
		mac, _, _ := v.Backends().NICStats(i)
		all = append(all, mac.String())
	}
	return all
}

func withNICs(name, nics string) string {
	return "{name: " + name + ", memory: 8M, kernel: talk, nics: [" + nics + "]}"
}

const twoNetworks = "node: {state: sda}\nnetworks: [{name: lan}, {name: wan}]\n"

func TestCreatedVMsGetRandomMACs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		web := withNICs("web", "{network: lan}, {network: lan}")
		_, other := nodetest.Load(t, 64*mib, twoNetworks+nodetest.OneVM)
		require.NoError(t, other.Editor.Define("web", []byte(web), ""))
		m, n := nodetest.Load(t, 64*mib, twoNetworks+nodetest.OneVM)
		file := []byte(twoNetworks + "vms: [" + web + "]")
		require.NoError(t, n.Editor.Apply(file, store.Any))
		first := macs(t, n, "web")
		require.NotEqual(t, first[0], first[1])
		require.NotContains(t, macs(t, other, "web"), first[0])
		mac, err := net.ParseMAC(first[0])
		require.NoError(t, err)
		require.EqualValues(t, 2, mac[0]&3, "locally administered unicast")

		changes, err := n.Editor.Preview(file, store.Any)
		require.NoError(t, err)
		require.Empty(t, changes)
		require.NoError(t, n.Editor.Apply(file, store.Any))
		require.NoError(t, n.Editor.Define("web", []byte(web), store.Any))
		n, err = nodetest.Restart(t, m, n, twoNetworks+nodetest.OneVM)
		require.NoError(t, err)
		require.Equal(t, first, macs(t, n, "web"))

		// Another VM is given one of the addresses.
		require.NoError(t, n.Editor.Apply([]byte(twoNetworks+"vms: ["+web+", "+withNICs("db", "{network: lan, mac: '"+first[1]+"'}")+"]"), store.Any))
		require.Equal(t, first[0], macs(t, n, "web")[0])
		require.NotEqual(t, first[1], macs(t, n, "web")[1])
	})
}

func TestNICsKeepTheirMACs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, twoNetworks+"vms: ["+withNICs("demo", "{network: lan}")+"]")
		edit := func(nics string) []string {
			require.NoError(t, n.Editor.Define("demo", []byte(withNICs("demo", nics)), store.Any))
			return macs(t, n, "demo")
		}
		const ofName = "f6:f3:bb:2a:1c:7d"
		require.Equal(t, []string{ofName}, edit("{network: wan}"))
		require.Empty(t, n.VMs.List()[0].Definition().NICs[0].MAC)
		both := edit("{network: lan}, {network: wan}")
		require.Equal(t, ofName, both[1])
		require.NotEqual(t, ofName, both[0])
		require.Equal(t, []string{both[1], both[0]}, edit("{network: wan}, {network: lan}"))
		require.Equal(t, both[:1], edit("{network: lan}"))
	})
}

// TestMACsOfANameStay: neither a migration, a revert nor the return from the cluster makes a NIC a new one.
func TestMACsOfANameStay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		want := macs(t, from, "web")
		require.NoError(t, nodetest.Take(t, from, "web", "before", true))
		require.NoError(t, from.Editor.Define("web", []byte(withNICs("web", "{network: lan, mac: '02:00:00:00:00:01'}")), store.Any))
		require.NoError(t, nodetest.Revert(t, from, "web", "before"))
		require.Equal(t, want, macs(t, from, "web"))
		require.NoError(t, from.Snapshots.Delete("web", "before"))

		require.NoError(t, from.VMs.List()[0].Start())
		synctest.Wait()
		require.NoError(t, from.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(to, nil), migration.Options{To: "second"}))
		synctest.Wait()
		require.Equal(t, want, macs(t, to, "web"))

		require.NoError(t, from.Editor.TakeOver("web", []byte(withNICs("web", "{network: lan}")), nil, ""))
		require.Equal(t, want, macs(t, from, "web"))
	})
}

// TestEditOfOneNIC: the others keep their addresses, though the file names none.
func TestEditOfOneNIC(t *testing.T) {
	const lan, wan, vlan = "{network: lan}, ", "{network: wan}, ", "{network: lan, vlan: 7}, "
	for _, c := range []struct {
		last, next string
		was        []int
	}{
		{lan + wan, wan + wan, []int{0, 1}},
		{lan + wan + wan, wan + wan, []int{1, 2}},
		{lan + vlan, vlan, []int{1}},
		{lan + vlan, vlan + lan, []int{1, 0}},
		{wan + lan, vlan, []int{1}},
	} {
		synctest.Test(t, func(t *testing.T) {
			_, n := nodetest.Load(t, 64*mib, twoNetworks+nodetest.OneVM)
			require.NoError(t, n.Editor.Define("web", []byte(withNICs("web", c.last)), ""))
			before := macs(t, n, "web")
			require.NoError(t, n.Editor.Define("web", []byte(withNICs("web", c.next)), store.Any))
			for i, mac := range macs(t, n, "web") {
				require.Equal(t, before[c.was[i]], mac, "NIC %d of %s", i, c.next)
			}
		})
	}
}

// TestPastedName: ringo.yaml takes a name with spaces or curly quotes around it.
func TestPastedName(t *testing.T) {
	for _, name := range []string{`" web"`, "web\u00a0", "\u201cweb\u201d"} {
		synctest.Test(t, func(t *testing.T) {
			_, n := nodetest.Load(t, 64*mib, twoNetworks+nodetest.OneVM)
			require.NoError(t, n.Editor.Apply([]byte(twoNetworks+"vms: ["+withNICs(name, "{network: lan}")+"]"), store.Any))
			text, _, err := n.VMs.Text("web")
			require.NoError(t, err)
			require.Contains(t, string(text), macs(t, n, "web")[0])
			require.NoError(t, n.Editor.Delete("web", store.Any))
			require.Empty(t, n.VMs.List())
		})
	}
}
