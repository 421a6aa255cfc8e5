package web_test

import (
	"crypto/x509"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/keys"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/storage/medium/mediumtest"
	"ringo/storage/pool"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// confirm clicks its way to a dialog, and submits that as it is.
func confirm(p *browser.Page, clicks ...string) {
	for _, name := range clicks {
		p.Click(name)
	}
	submit(p)
}

func gone(p *browser.Page, text string) {
	p.Wait(fmt.Sprintf(`!document.querySelector("main").innerText.includes(%q)`, text))
}

func tempFile(t *testing.T, content []byte) string {
	file := filepath.Join(t.TempDir(), "file")
	require.NoError(t, os.WriteFile(file, content, 0o600))
	return file
}

// requireDone: the audit log has these operations, and none of them has failed.
func requireDone(t *testing.T, s *servertest.Site, actions ...string) {
	t.Helper()
	for _, action := range actions {
		all := s.Node.Audit.List(v1.AuditQuery{Action: action})
		require.NotEmpty(t, all, action)
		require.False(t, slices.ContainsFunc(all, func(e v1.AuditEntry) bool { return e.Error != "" }), "%v", all)
	}
}

func TestVMDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s, ctx := servertest.Install(t).AddMember("office", withPage(t)), t.Context() // a disk moves only with node.state
	c := s.As("ann")
	require.NoError(t, c.Volumes().Create(ctx, "main/desk", 1<<20))
	require.NoError(t, s.Node.Editor.Define("desk", []byte("{name: desk, memory: 8M, memory-max: 16M, kernel: talk, disks: [{volume: main/desk}], cdroms: [{}]}"), ""))
	p := logIn(t, s)
	p.Click("desk")
	p.Click("Start")
	p.Wait(`document.querySelector("main .state.running")`)
	p.Click("More")
	p.Click("Pause")
	p.Click("Resume")
	p.Wait(`document.querySelector("main .state.running")`)

	p.Click("Hardware")
	p.Click("Resize memory")
	p.Fill("Memory", "12")
	submit(p)
	v, err := s.Node.VMs.Find("desk")
	require.NoError(t, err)
	require.EqualValues(t, 12<<20, v.Machine().Memory().Requested)
	p.Click("Move disk 0")
	p.Fill("Volume name", "moved")
	confirm(p, "Move the old volume to the trash")
	p.See("volume main/moved")
	confirm(p, "More", "Reset")
	confirm(p, "More", "Send NMI")

	p.Click("VMs")
	confirm(p, "Select desk", "Stop the selected VMs")
	p.See("0 of 3 running")
	p.Click("desk")
	p.Click("Snapshots")
	p.See("No snapshots")
	p.Click("Take a snapshot")
	p.Fill("Name", "first")
	submit(p)
	confirm(p, "Delete first")
	p.See("No snapshots")
	confirm(p, "Hardware", "Remove disk 0")
	gone(p, "main/moved")
	confirm(p, "Remove CD drive 0")
	gone(p, "CD drive 0")
	p.Click("VMs")
	confirm(p, "Select desk", "Select other", "Delete the selected VMs")
	p.See("0 of 1 running")
	requireDone(t, s, "pause-vm", "resume-vm", "reset-vm", "nmi-vm")
	require.Empty(t, p.Errors())
}

func TestNodeDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, restarted := servertest.Install(t), make(chan struct{})
	i.WithBootDisk(t, func() { close(restarted) })
	withBootDisk := i.Customize
	i.Customize = func(h *node.Host) {
		old := nodetest.NewMachine(t, 1<<20).Host.Disks[0]
		require.NoError(t, pool.Create(old.Disk, 0))
		old.Name = "old"
		withBootDisk(h)
		h.Disks = append(h.Disks, old)
	}
	s := i.Add("office", withPage(t))
	p := logIn(t, s)
	goTo(p, "Node")
	p.Click("Edit ringo.yaml")
	p.Wait(`document.querySelector("textarea")`)
	lines := strings.Split(p.Eval(`document.querySelector("textarea").value`).(string), "\n")
	p.Fill("textarea", strings.Join(slices.DeleteFunc(lines, func(l string) bool { return strings.Contains(l, "name: other") }), "\n"))
	p.Click("Save")
	p.See("vms other")
	p.Click("dialog .danger")
	p.Wait(noDialog)
	require.Len(t, s.Node.VMs.List(), 1)

	pair, err := keys.Sign(nil, &x509.Certificate{DNSNames: []string{"ringo.example.org"}})
	require.NoError(t, err)
	text, err := pair.Encode()
	require.NoError(t, err)
	p.Click("Upload a certificate")
	p.Upload("dialog input[type=file]", tempFile(t, text))
	submit(p)
	confirm(p, "Delete ringo.example.org")
	gone(p, "ringo.example.org")

	p.Click("Users")
	p.Click("Edit vic")
	p.Fill("Only VMs with one of these tags", "lab")
	submit(p)
	p.Wait(`document.querySelector("main .tag")?.textContent === "lab"`)
	confirm(p, "Delete vic")
	gone(p, "lab")

	p.Click("Storage")
	p.Click("More")
	p.Click("Import from the bundle")
	p.Choose("Image", "talk")
	p.Fill("Name of the volume", "imported")
	submit(p)
	p.See("imported")
	p.Click("New volume")
	p.Fill("Name", "big")
	p.Fill("Size", "1")
	submit(p)
	p.Click("Resize main/big")
	p.Fill("Size", "0.5")
	confirm(p, "Cut off the end of the volume")
	p.See("512 MiB")
	confirm(p, "Delete main/imported")
	p.Wait(`!document.querySelector("[data-pool]").innerText.includes("imported")`)
	confirm(p, "Disks of the node", "Wipe old")
	require.NoError(t, s.Node.Editor.Delete("demo", "*"))
	confirm(p, "Pools", "More", "Detach the pool")
	require.Empty(t, s.Node.Config.Bundle().Pools)
	requireDone(t, s, "wipe-disk")

	goTo(p, "Node")
	p.Click("Update")
	p.Upload("dialog input[type=file]", tempFile(t, mediumtest.Image(7, 9000)))
	submit(p)
	p.See("The image is in place.")
	require.Empty(t, p.Errors())
	confirm(p, "Restart")
	<-restarted
}

func TestClusterDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	all := office(t)
	c, ctx := all[0].As("ann"), t.Context()
	nodeOf := func(vm string) string {
		vms := all[0].Cluster(t).VMs
		return vms[slices.IndexFunc(vms, func(v v1.ClusterVM) bool { return v.Name == vm })].Node
	}
	arrives := func(vm, node string) {
		require.Eventually(t, func() bool {
			x := all[0].Cluster(t)
			return nodeOf(vm) == node && len(x.Moves) == 0
		}, time.Minute, 100*time.Millisecond)
	}
	p := logIn(t, all[0])
	p.See("4 of 4 running")
	p.Click("Select all")
	p.Click("Migrate the selected VMs")
	p.Choose("Target node", "node1")
	submit(p)
	p.See("Migrate: done")
	p.See("4 selected")
	confirm(p, "Select web", "Shut down the selected VMs")
	p.See("1 of 4 running")
	p.Click("web")
	p.Click("Migrate")
	p.Wait(`document.querySelector("dialog select")?.value === "node2"`)
	submit(p)
	arrives("web", "node2")
	p.See("on node2")
	confirm(p, "Stop")
	p.Wait(`document.querySelector("main .state.stopped")`)
	confirm(p, "More", "Unprotect (HA)")
	gone(p, "HA VM")
	p.Click("Migrate")
	p.See("The VM stays off.")
	p.See("Compatibility checks succeeded.")
	p.Click("Cancel")

	p.Click("Cluster")
	p.Click("More")
	p.Click("Edit the shared settings")
	p.Fill("textarea", "networks: [{name: dmz}]\n")
	submit(p)
	shared, err := c.Settings().Shared(ctx)
	require.NoError(t, err)
	require.Contains(t, shared.Text, "dmz")

	fourth := all[0].AddMember("node4", withPage(t))
	other := logIn(t, fourth)
	other.Click("Cluster")
	other.Click("Join a cluster")
	other.Fill("Address of any node of it", all[0].Address)
	submit(other)
	other.See("Cluster office")
	confirm(other, "More", "Leave the cluster")
	other.See("This node is in no cluster")

	all[2].Fail()
	confirm(p, "Remove")
	require.Len(t, all[0].Cluster(t).Members, 2)
	require.Empty(t, append(p.Errors(), other.Errors()...))
}

func TestSharedStorageDialogs(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i, ctx := servertest.Install(t), t.Context()
	i.Sites = map[string]string{"a": "east", "b": "west"}
	r := i.NewRack()
	r.Serve = withPage(t)
	a := r.AddCluster(i, "a", "b")[0]
	c, p := a.As("ann"), logIn(t, a)
	p.Click("Storage")
	p.Click("SANs")
	p.Click("Release a LUN")
	p.Fill("LUN", "west/1")
	submit(p)
	p.Click("Cluster")
	p.Click("More")
	p.Click("Preferred site")
	p.Choose("Site", "east")
	submit(p)
	p.See("The preferred site is east.")
	p.Click("More")
	p.Click("Quorum disk")
	p.Fill("LUN", "west/1")
	submit(p)
	configuration, err := c.Cluster().Configuration(ctx)
	require.NoError(t, err)
	require.Equal(t, "west/1", configuration.QuorumDisk)
	requireDone(t, a, "release-lun")

	_, err = c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1"}})
	require.NoError(t, err)
	require.NoError(t, c.Volumes().Create(ctx, "tank/x", 1<<20))
	openPool(p, "tank")
	p.Click("Details of tank/x")
	p.See("Linked clones")
	submit(p)
	p.Click("[data-pool=tank] summary")
	p.Click("Check")
	p.Click("dialog .main")
	p.See("1 volumes checked, 0 problems")
	submit(p)

	heir := logIn(t, r.AddCluster(i, "d")[0])
	heir.Click("Storage")
	heir.Click("Adopt a pool")
	heir.Fill("Name", "saved")
	heir.Fill("LUNs", "east/1")
	heir.Click("dialog .main")
	heir.See("saved: adopted, with 1 volume")
	submit(heir)
	confirm(heir, "Delete saved/x")
	heir.Wait(`document.querySelector("[data-pool=saved] .none")`)
	confirm(heir, "[data-pool=saved] summary", "Delete the pool")
	gone(heir, "Pool saved")
	heir.Click("SANs")
	heir.Click("Edit west")
	heir.Fill("Initiator name", "iqn.2026-01.org.example:d")
	submit(heir)
	settings, err := r.Nodes[2].As("ann").Settings().Get(ctx)
	require.NoError(t, err)
	require.Contains(t, settings.Text, "org.example:d")
	confirm(heir, "Delete west")
	gone(heir, "org.example:west")
	require.Empty(t, append(p.Errors(), heir.Errors()...))
}

func TestSalvageDialog(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	r, c, p := rackWithPage(t, servertest.Install(t))
	ctx := t.Context()
	_, err := c.Pools().Create(ctx, v1.NewClusterPool{Name: "tank", LUNs: []string{"east/1", "west/1"}})
	require.NoError(t, err)
	data := fillVolume(t, c, "tank/x")
	each := func(f func(node, san string), san string) {
		for _, node := range r.Nodes {
			f(node.Name, san)
		}
	}
	openPool(p, "tank")
	each(r.Disconnect, "west")
	p.Wait(`document.querySelector(".failed")?.dataset.lun === "west/1"`)
	require.NoError(t, c.Volumes().Resize(ctx, "tank/x", client.Any, 8<<20)) // west misses it
	each(r.Disconnect, "east")
	each(r.Connect, "west")
	p.Wait(`document.querySelector(".failed")?.dataset.lun === "east/1"`)
	confirm(p, "Salvage")
	p.Wait(`document.querySelector("[aria-label='Delete tank/x-salvaged']")`)
	requireContent(t, c, "tank/x-salvaged", data)
}
