package web_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/frontend/server/servertest"
	"ringo/node"
	"ringo/node/nodetest"
	"ringo/testkit/browser"
	"ringo/testkit/tier"
)

// submit presses a dialog's main button, and waits until that dialog has closed. Another may follow at once.
func submit(p *browser.Page) {
	p.Wait(`(window.submitted = [...document.querySelectorAll("dialog")].at(-1))`)
	if !tier.Quick() {
		p.RequireNoBarriers()
	}
	p.Click("dialog :is(.main, .danger)")
	p.Wait(`!window.submitted?.isConnected`)
}

// refused presses it, and waits for an error in the dialog.
func refused(p *browser.Page, text string) {
	p.Click("dialog :is(.main, .danger)")
	p.Wait(fmt.Sprintf(`document.querySelector("dialog [role=alert]")?.textContent.includes(%q)`, text))
}

func patch(t *testing.T, c *client.Client, vm, key, value string) {
	require.NoError(t, c.Do(t.Context(), http.MethodPatch, "/v1/vms/"+vm, client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: key, Value: value}}}, nil))
}

// TestLifeOfAVM creates one from a cloud image, changes it, and deletes it with its disks.
func TestLifeOfAVM(t *testing.T) {
	t.Parallel()
	s := servertest.New(t, withPage(t))
	c := s.As("ann")
	vm := func(name string) v1.Definition {
		v, err := c.VMs().Get(t.Context(), name)
		require.NoError(t, err)
		return *v.Latest()
	}
	image := filepath.Join(t.TempDir(), "cloud.img")
	require.NoError(t, os.WriteFile(image, nodetest.Installed(t, "talk"), 0o600))
	const key = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAABAgMEBQYHCAkKCwwNDg8QERITFBUWFxgZGhscHR4f ann@pc"
	p := logIn(t, s)
	newVM(p, "shop")
	chooseImage(p, image)
	p.Fill("VLAN", "7")
	p.Fill("MAC address", "02:00:00:00:07:01")
	p.Fill("User", "bea")
	p.Fill("Password", "open sesame")
	p.Fill("SSH public keys", key)
	p.Fill("IP address", "192.168.1.300/24")
	refused(p, "IP address: ")
	p.Picture("create-refused")
	p.Fill("IP address", "192.168.1.7/24")
	submit(p)
	p.Wait(`document.querySelector("main .state.running")`)
	d := vm("shop")
	require.Equal(t, "bea", d.CloudInit.User)
	require.Regexp(t, `^\$6\$`, d.CloudInit.Password)
	require.Equal(t, []any{7, "02:00:00:00:07:01", []string{key}, []string{"192.168.1.7/24"}}, []any{d.NICs[0].VLAN, d.NICs[0].MAC, d.CloudInit.SSHKeys, d.CloudInit.Address})

	p.Click("Hardware")
	p.Click("Add a disk")
	p.Fill("Size", "0.0703125")
	submit(p)
	p.Click("Resize disk 1")
	p.Wait(`[...document.querySelectorAll(".bytes :is(input, :checked)")].map(e => e.label ?? e.value).join(" ") === "72 MiB"`)
	p.Fill("Size", "70")
	refused(p, "That is less than its 72 MiB.")
	p.Click("Cancel")
	p.Click("Add a NIC")
	p.Fill("VLAN", "8")
	submit(p)
	p.Click("Remove NIC 0")
	submit(p)
	require.Equal(t, []any{1, 8}, []any{len(vm("shop").NICs), vm("shop").NICs[0].VLAN})

	// Only a change of the same key is a conflict.
	p.Click("Edit memory")
	p.Fill("Memory", "16")
	patch(t, c, "shop", "memory", "12M")
	refused(p, "Somebody else has changed memory to 12M meanwhile.")
	patch(t, c, "shop", "notes", "<b>theirs</b>")
	submit(p)
	p.Wait(`/memory8M16M/.test(document.querySelector(".pending")?.textContent)`)
	p.Picture("hardware")

	p.Click("YAML")
	p.See("memory: 16M")
	require.NotContains(t, p.Eval(`document.querySelector("main pre").textContent`), "cpu-weight", "no default is written")
	p.Click("Edit the YAML")
	p.Wait(`document.querySelector("textarea")`)
	text := p.Eval(`document.querySelector("textarea").value`).(string)
	p.Fill("textarea", "name: shop\nmemory: 3M\n")
	refused(p, "Line 2: memory: ")
	p.Fill("textarea", text+"tags: [prod]\n")
	patch(t, c, "shop", "start-order", "5")
	refused(p, "+ start-order: 5")
	p.Picture("yaml-conflict")
	submit(p)
	require.Equal(t, []string{"prod"}, vm("shop").Tags)
	p.Click("Overview")
	p.See("<b>theirs</b>")

	p.Click("Stop")
	submit(p)
	p.Wait(`document.querySelector("main .state.stopped")`)
	p.Click("More")
	p.Click("Rename")
	p.Fill("Name", "store")
	submit(p)
	p.Wait(`document.querySelector("h1").textContent === "store"`)
	p.Click("More")
	p.Click("Delete")
	p.Click("Delete its disks too")
	p.See("goes to the trash")
	submit(p)
	p.See("0 of 2 running")
	trash, err := c.Volumes().Trash(t.Context())
	require.NoError(t, err)
	require.Len(t, trash, 2)
	require.Empty(t, p.Errors())
}

// TestSettingsEditors adds a network, a SAN and a pool, and leaves the rest of ringo.yaml alone.
func TestSettingsEditors(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	i := servertest.Install(t)
	i.Customize = func(h *node.Host) {
		spare := nodetest.NewMachine(t, 1<<20).Host.Disks[0]
		spare.Name = "spare"
		for _, name := range []string{"nvme0n1", "nvme1n1", "nvme2n1"} {
			d := nodetest.NewMachine(t, 1<<20).Host.Disks[0]
			d.Name = name
			h.Disks = append(h.Disks, d)
		}
		h.Disks = append(h.Disks, spare)
	}
	s := i.Add("office", withPage(t))
	settings := func() string {
		x, err := s.As("ann").Settings().Get(t.Context())
		require.NoError(t, err)
		return x.Text
	}
	before := settings()
	p := logIn(t, s)
	p.Click("Network")
	p.Click("New network")
	p.Fill("Name", "dmz")
	p.Fill("Addresses of the node", "10.0.0.300/24")
	refused(p, "Addresses of the node: ")
	p.Fill("Addresses of the node", " ")
	p.Fill("MTU", "9000")
	submit(p)
	p.See("MTU 9000.")
	p.Click("Edit dmz")
	p.Fill("MTU", "1400")
	submit(p)
	require.Contains(t, settings(), "mtu: 1400")
	p.Click("Delete dmz")
	submit(p)
	require.Equal(t, before, settings())

	p.Click("Storage")
	p.Click("SANs")
	p.Click("Add a SAN")
	p.Fill("Name", "array")
	portal, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer portal.Close()
	p.Fill("Portals", fmt.Sprint("localhost:", portal.Addr().(*net.TCPAddr).Port))
	p.Fill("Target", "iqn.2026-01.org.example:disks")
	submit(p)
	p.See("iqn.2026-01.org.example:disks")
	p.Click("Pools")
	require.NoError(t, s.Node.Editor.Delete("demo", "*"))
	confirm(p, "More", "Detach the pool")
	p.Click("Adopt a pool")
	p.Fill("Name", "second")
	p.Fill("LUNs", "spare")
	p.Click("It is a plain pool, the older kind on one disk")
	refused(p, "spare has no plain pool")
	require.Empty(t, s.Node.Config.Bundle().Pools)
	p.Fill("LUNs", "sda")
	submit(p)
	p.Wait(`document.querySelector("[data-pool=second] meter")`)
	p.Click("New pool")
	p.Fill("Name", "tank")
	p.Click("nvme0n1, 16 MiB, RAM disk")
	submit(p)
	p.See("on nvme0n1, 1 copy of new volumes")
	p.Click("Add a disk")
	p.Choose("Disk", "nvme1n1, 16 MiB, RAM disk")
	p.Choose("Copies", "2")
	submit(p)
	p.See("on nvme0n1,nvme1n1, 2 copies of new volumes")
	p.Click("Replace nvme0n1")
	p.Choose("Successor", "nvme2n1, 16 MiB, RAM disk")
	submit(p)
	p.See("on nvme1n1,nvme2n1, 2 copies of new volumes")

	require.NoError(t, s.As("ann").Volumes().Create(t.Context(), "tank/big", 1<<30))
	p.Click("Resize tank/big")
	p.Fill("Size", "0.5")
	p.See("This cannot be undone. Take a snapshot")
	refused(p, "Confirm that its end is cut off")
	confirm(p, "Cut off the end of the volume")
	p.See("512 MiB")
	require.Empty(t, p.Errors())
}

// TestSharedNetwork defines a network for all nodes, and changes it there.
func TestSharedNetwork(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.Install(t).AddMember("node1", withPage(t))
	c := s.As("ann")
	require.NoError(t, c.Cluster().Create(t.Context(), "office"))
	shared := func() string {
		x, err := c.Settings().Shared(t.Context())
		require.NoError(t, err)
		return x.Text
	}
	p := logIn(t, s)
	p.Click("Network")
	p.Click("New network")
	p.Fill("Name", "dmz")
	p.Fill("Addresses of the node", "10.0.0.300/24")
	refused(p, "Addresses of the node: ")
	p.Fill("Addresses of the node", "10.0.0.3/24")
	submit(p)
	p.Click("Edit dmz")
	p.Fill("MTU", "1400")
	submit(p)
	require.YAMLEq(t, "networks: [{name: dmz, mtu: 1400, nodes: {node1: {addresses: [10.0.0.3/24]}}}]", shared())
	p.Click("Delete dmz")
	p.See("from all nodes?")
	submit(p)
	require.NotContains(t, shared(), "dmz")
	require.Empty(t, p.Errors())
}

// TestOtherEditors: each dialog writes its keys, and no others.
func TestOtherEditors(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	p := logIn(t, s)
	p.Click("New VM")
	p.Choose("Install from", "Definition in YAML")
	p.Fill("textarea", "name: box\nmemory: 8M\nkernel: talk\nnics: [{network: lan, mac: 02:00:00:00:07:01, vlan: 3}]\n")
	p.Click("Start now")
	submit(p)
	p.See("High availability")
	edit := func(tab, button string, fill func()) {
		p.Click(tab)
		p.Click(button)
		fill()
		submit(p)
	}
	edit("Overview", "Edit notes and tags", func() {
		p.Fill("Tags", "a, 7")
		p.Fill("Notes", "one\ntwo: 2")
	})
	edit("Hardware", "Edit NIC 0", func() {
		p.Fill("VLAN", "4")
		p.Click("Isolated from other isolated NICs")
		p.Fill("Trunk", "10, 20-29")
		p.Fill("Extra MAC addresses", "00:00:5e:00:01:07")
		p.Click("Connected")
	})
	edit("Hardware", "Add a disk", func() {
		p.Fill("Size", "0.001")
		p.Choose("Bus", "SATA")
	})
	edit("Hardware", "Edit disk 0", func() {
		p.Fill("IOPS limit", "500")
		p.Fill("Burst", "2s")
	})
	edit("Hardware", "Add a CD drive", func() {})
	edit("Cloud-init", "Edit cloud-init", func() { p.Fill("Password", "open sesame") })
	edit("Cloud-init", "Edit cloud-init", func() {
		p.Fill("Host name", "inner")
		p.Fill("User", "bea")
	})
	box, err := s.As("ann").VMs().Get(t.Context(), "box")
	require.NoError(t, err)
	require.Regexp(t, `^\$6\$`, box.Latest().CloudInit.Password)
	edit("Cloud-init", "Edit cloud-init", func() { p.Click("Remove the password") })
	edit("Options", "Edit options", func() {
		p.Click("Start with the node")
		p.Click("dialog [type=checkbox]")
	})
	edit("Options", "Edit advanced options", func() {
		p.Choose("Hardware clock", "Local time, as Windows expects")
		p.Fill("Offset from UTC", "-5h")
		p.Fill("Console output to keep", "64K")
		p.Fill("Hidden CPU features", "avx2, kvm")
		p.Click("Hyper-V's paravirtual interface")
	})
	edit("Snapshots", "Schedule", func() { p.Fill("Interval", "24h") })
	text, err := s.As("ann").VMs().Text(t.Context(), "box")
	require.NoError(t, err)
	require.YAMLEq(t, `{name: box, memory: 8M, kernel: talk, machine: ringo-3, tags: [a, "7"], notes: "one\ntwo: 2", autostart: false, agent: true,
		nics: [{network: lan, mac: "02:00:00:00:07:01", vlan: 4, isolated: true, trunk: "10, 20-29", extra-macs: ["00:00:5e:00:01:07"], disconnected: true}],
		disks: [{volume: main/box-disk0, bus: sata, iops: 500, burst: 2s}], cdroms: [{}],
		clock: local, clock-offset: -5h, console: {scrollback: 64K}, cpuid: {hide: [avx2, kvm]}, hyper-v: true,
		cloud-init: {hostname: inner, user: bea}, snapshot-every: 24h, snapshot-keep: 7}`, regexp.MustCompile(`(?m)^uuid: .*`).ReplaceAllString(text.Text, ""))
	require.Empty(t, p.Errors())
}

func TestBootOrder(t *testing.T) {
	tier.Long(t)
	t.Parallel()
	s := servertest.New(t, withPage(t))
	require.NoError(t, s.Node.Editor.Define("pc", []byte("{name: pc, memory: 64M, firmware: uefi, disks: [{ram: 1M}], cdroms: [{}], nics: [{network: lan}]}"), ""))
	p := logIn(t, s)
	for _, name := range []string{"pc", "Hardware", "Edit boot", "NIC 0: lan", "Move nic0 up", "Move nic0 up", "CD drive 0: empty"} {
		p.Click(name)
	}
	submit(p)
	p.See("boots from nic0, disk0")
	require.Empty(t, p.Errors())
}
