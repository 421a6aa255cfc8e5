package tofutest

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	v1 "ringo/api/v1"
	"ringo/frontend/server/servertest"
)

const clustered = `
resource "ringo_network" "dmz" {
  name = "dmz"
  mtu  = 1400
}
resource "ringo_volume" "disk" {
  name = "POOL/disk"
  size = "1M"
  node = "a"
}
resource "ringo_vm" "db" {
  name   = "db"
  memory = "32M"
  kernel = "talk"
  node   = "a"
  disks  = { 1 = { volume = ringo_volume.disk.name } }
  nics   = { 1 = { network = ringo_network.dmz.name } }
  # ha
}
`

func threeNodes(t *testing.T) (*workspace, []*servertest.Site) {
	tofu := needTofu(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Memory = 128 << 20
	all := i.NewRack().AddCluster(i, "a", "b", "c")
	w := newWorkspace(t, tofu, all...)
	w.configure(clustered)
	return w, all
}

// awaitRunning returns the one of some nodes that runs the VM db.
func awaitRunning(t *testing.T, sites []*servertest.Site) (s *servertest.Site) {
	t.Helper()
	var clients []*client.Client
	for _, s := range sites {
		clients = append(clients, s.As("ann"))
	}
	require.Eventually(t, func() bool {
		i := slices.IndexFunc(clients, func(c *client.Client) bool {
			v, err := c.VMs().Get(t.Context(), "db")
			return err == nil && v.State == v1.StateRunning
		})
		s = sites[max(i, 0)]
		return i >= 0
	}, 3*time.Minute, 200*time.Millisecond)
	return s
}

func migrate(t *testing.T, from *servertest.Site, to string) {
	t.Helper()
	c := from.As("ann")
	task, err := c.VMs().Migrate(t.Context(), "db", client.Any, v1.Move{To: to})
	require.NoError(t, err)
	require.NoError(t, c.Wait(t.Context(), task.ID, nil))
}

func TestLocalVMTakesItsVolumeAlong(t *testing.T) {
	w, all := threeNodes(t)
	w.edit("POOL", "main")
	w.apply("3 added, 0 changed, 0 destroyed")
	migrate(t, all[0], all[1].Address)
	w.requireNoPlan()
	require.Equal(t, "b", w.nodeOf("ringo_vm.db"))
	w.edit(`"1M"`, `"2M"`, "1400", "1300", "# ha", `notes = "moved"`)
	w.apply("0 added, 3 changed, 0 destroyed")
	w.reimport(map[string]string{"ringo_vm.db": "db", "ringo_volume.disk": "main/disk", "ringo_network.dmz": "dmz"})

	all[1].Fail()
	require.Eventually(t, func() bool { // until then the plan fails with the error of its request
		c, err := all[0].As("ann").Cluster().Get(t.Context())
		return err == nil && slices.ContainsFunc(c.Members, func(m v1.Member) bool { return m.Problem != "" })
	}, time.Minute, 100*time.Millisecond)
	w.refuses("plan", "it may be on the node b, which does not answer")
}

func TestHAVM(t *testing.T) {
	w, all := threeNodes(t)
	_, err := all[0].As("ann").Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	w.edit("POOL", "tank", "# ha", `ha = { priority = 5, anti_affinity = "dbs" }`)
	w.apply("3 added, 0 changed, 0 destroyed")
	if first := awaitRunning(t, all); first == all[0] {
		migrate(t, first, "b")
		w.requireNoPlan()
	}
	migrate(t, awaitRunning(t, all), "a")
	w.requireNoPlan()

	w.edit(`priority = 5, anti_affinity = "dbs"`, `priority = -1, together = "shop", nodes = ["c", "a", "b"], strict = true`, `"1M"`, `"2M"`)
	w.apply("0 added, 2 changed, 0 destroyed")
	p, err := all[2].As("ann").VMs().Protection(t.Context(), "db")
	require.NoError(t, err)
	require.Equal(t, []any{-1, "", "shop", true, 3}, []any{p.Priority, p.Apart, p.Together, p.Strict, len(p.Nodes.List())})

	all[0].Fail() // also the provider's first node
	heir := awaitRunning(t, all[1:])
	w.requireNoPlan()
	require.Equal(t, heir.Name, w.nodeOf("ringo_vm.db"))
	w.reimport(map[string]string{"ringo_vm.db": "db", "ringo_volume.disk": "tank/disk", "ringo_network.dmz": "dmz"})
	w.edit(`kernel = "talk"`, "kernel = \"talk\"\n running = false")
	w.apply("0 added, 1 changed, 0 destroyed")
	require.Contains(t, w.run("destroy", "-auto-approve"), "3 destroyed")
	require.False(t, slices.ContainsFunc(heir.Cluster(t).VMs, func(v v1.ClusterVM) bool { return v.Name == "db" }))
}

func TestFaultTolerantVM(t *testing.T) {
	w, all := threeNodes(t)
	c := all[0].As("ann")
	_, err := c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	w.edit("POOL", "tank", "# ha", "ha = { fault_tolerant = true }\n running = false")
	w.apply("3 added, 0 changed, 0 destroyed")
	require.True(t, vmOn(t, c, "db").Definition.FaultTolerant)
	w.edit("ha = { fault_tolerant = true }", "")
	w.apply("0 added, 1 changed, 0 destroyed")
	require.False(t, vmOn(t, c, "db").Definition.FaultTolerant)
}

// TestTemplateAndProtection: a running VM on a linked clone becomes an HA VM and a local one again, and
// gains and loses devices.
func TestTemplateAndProtection(t *testing.T) {
	w, all := threeNodes(t)
	c := all[0].As("ann")
	_, err := c.Pools().Create(t.Context(), v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}})
	require.NoError(t, err)
	w.configure(w.text + `
resource "ringo_volume" "base" {
  name     = "tank/base"
  size     = "1M"
  template = true
}`)
	w.edit("POOL", "tank", `size = "1M"`, "clone_of = ringo_volume.base.name\n copies = 1",
		"# ha", "cdroms = [ringo_volume.base.name, \"\"]\n cloud_init = {}\n # ha", "{ 1 = { network", "{ 3 = { network = \"lan\" }, 1 = { network")
	w.apply("4 added, 0 changed, 0 destroyed")
	disk, err := c.Volumes().Get(t.Context(), "tank/disk")
	require.NoError(t, err)
	require.Equal(t, []any{"tank/base", 1}, []any{disk.Base, disk.Copies})
	before := vmOn(t, c, "db").Definition
	require.Equal(t, []v1.DefinedCDROM{{Volume: "tank/base"}, {}}, before.CDROMs)

	w.edit("# ha", "ha = {}", "cloud_init = {}", "", `[ringo_volume.base.name, ""]`, "[]", ", 1 = { network = ringo_network.dmz.name }", "")
	w.apply("0 added, 1 changed, 0 destroyed", "-var", "restart=true")
	v := vmOn(t, awaitRunning(t, all).As("ann"), "db")
	require.True(t, v.Protected)
	require.Equal(t, []any{1, before.NICs[1].MAC, 0, true}, []any{len(v.Definition.NICs), v.Definition.NICs[0].MAC, len(v.Definition.CDROMs), v.Definition.CloudInit == nil})

	w.edit("ha = {}", "")
	w.apply("0 added, 1 changed, 0 destroyed") // without a restart
	require.False(t, vmOn(t, awaitRunning(t, all).As("ann"), "db").Protected)
	require.Contains(t, w.run("destroy", "-auto-approve"), "4 destroyed")
}
