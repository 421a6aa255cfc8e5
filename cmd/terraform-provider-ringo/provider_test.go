package main

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/errcode"
	v1 "ringo/api/v1"
)

// onTestNode connects the provider and a client to the node that ctl/tofutest has started. The node is not in
// this process, so that the provider's module need not require the server.
func onTestNode(t *testing.T) (*fakeTofu, *client.Client) {
	keys, node := os.Getenv("RINGO_TEST_KEYS"), os.Getenv("RINGO_TEST_NODE")
	if node == "" {
		t.Skip("TestProviderWithoutTofu in ctl/tofutest runs this")
	}
	config, err := client.Keys(keys)
	require.NoError(t, err)
	config.Node, config.Address, _ = strings.Cut(node, "=")
	c := client.New(config)
	t.Cleanup(c.Close)
	return newFakeTofu(t, fmt.Sprintf(`{"config": %q, "nodes": [%q], "shutdown_timeout": 0}`, keys, node)), c
}

func TestLifeOfAVM(t *testing.T) {
	tofu, c := onTestNode(t)
	network := tofu.resource("ringo_network")
	volume := tofu.resource("ringo_volume")
	vm := tofu.resource("ringo_vm")
	shop := func(notes string) string {
		return fmt.Sprintf(`{"name": "shop", "memory": "8M", "kernel": "talk", "notes": %q,
			"disks": {"1": {"volume": "main/root"}}, "nics": {"1": {"network": "dmz"}}}`, notes)
	}
	onNode := func() *v1.VM {
		v, err := c.VMs().Get(t.Context(), "shop")
		require.NoError(t, err)
		return &v
	}

	network.apply(`{"name": "dmz", "mtu": 1400}`)
	volume.apply(`{"name": "main/root", "size": "2M"}`)
	vm.apply(shop("first"))
	created := onNode()
	require.Equal(t, v1.StateRunning, created.State)
	require.Equal(t, "main/root", created.Definition.Disks[0].Volume)
	require.Equal(t, "dmz", created.Definition.NICs[0].Network)

	vm.apply(shop("second"))
	require.Equal(t, "second", onNode().Latest().Notes)
	require.Equal(t, created.Starts, onNode().Starts, "the change needs no restart")

	_, err := c.VMs().Patch(t.Context(), "shop", client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditSet, Key: "notes", Value: "by hand"}}})
	require.NoError(t, err)
	require.True(t, vm.differs(shop("second")), "a change by hand is noticed")
	vm.apply(shop("second"))
	require.Equal(t, "second", onNode().Latest().Notes)

	require.False(t, tofu.imported("ringo_vm", "shop").differs(shop("second")))

	network.apply(`{"name": "front", "mtu": 1400}`)
	require.Equal(t, "front", onNode().Definition.NICs[0].Network)
	_, err = c.Node().RenameNetwork(t.Context(), "front", "by-hand")
	require.NoError(t, err)
	network.apply(`{"name": "dmz", "mtu": 1400}`)
	require.False(t, vm.differs(shop("second")))
	require.Equal(t, created.Starts, onNode().Starts, "the renames need no restart")

	_, err = volume.plan(`{"name": "main/root", "size": "1M"}`)
	require.ErrorContains(t, err, "would cut off data")

	vm.destroy()
	_, err = c.VMs().Get(t.Context(), "shop")
	require.Equal(t, errcode.NoVM, v1.CodeOf(err))
	volume.destroy()
	trash, err := c.Volumes().Trash(t.Context())
	require.NoError(t, err)
	require.Len(t, trash, 1)
	network.destroy()
	settings, err := c.Settings().Get(t.Context())
	require.NoError(t, err)
	require.NotContains(t, settings.Text, "dmz")
}

func TestAVMIsKnownByItsID(t *testing.T) {
	tofu, c := onTestNode(t)
	ctx, vm := t.Context(), tofu.resource("ringo_vm")
	named := func(name string) string { return fmt.Sprintf(`{"name": %q, "memory": "8M", "kernel": "talk"}`, name) }
	get := func(name string) v1.VM {
		v, err := c.VMs().Get(ctx, name)
		require.NoError(t, err)
		return v
	}
	vm.apply(named("ledger"))
	created := get("ledger")
	vm.apply(named("books"))
	require.Equal(t, created.ID, get("books").ID)
	require.Equal(t, created.Starts, get("books").Starts, "a rename needs no restart")

	task, err := c.VMs().Rename(ctx, "books", client.Any, "old-books")
	require.NoError(t, err)
	require.NoError(t, c.Wait(ctx, task.ID, nil))
	require.True(t, vm.differs(named("books")))
	require.False(t, vm.differs(named("old-books")), "it has followed the rename")

	_, err = c.VMs().Act(ctx, "old-books", client.Any, v1.ActionStop)
	require.NoError(t, err)
	require.NoError(t, c.VMs().Delete(ctx, "old-books", client.Any))
	namesake := fmt.Sprintf("{name: old-books, memory: 8M, kernel: talk, uuid: %s}", created.Definition.UUID)
	_, err = c.VMs().Define(ctx, v1.NewDefinition{Text: namesake})
	require.NoError(t, err)
	require.NoError(t, vm.tryToDestroy())
	require.NoError(t, c.VMs().Delete(ctx, "old-books", client.Any), "the namesake is still there")
}

// apply fails unless a second plan is empty, so each value has reached the node, and is read back as the same.
func TestAttributesFromTheSchema(t *testing.T) {
	tofu, c := onTestNode(t)
	network := tofu.resource("ringo_network")
	vm := tofu.resource("ringo_vm")
	with := func(attributes string) string {
		return `{"name": "tuned", "memory": "8M", "kernel": "talk", ` + attributes + `}`
	}
	onNode := func() *v1.VM {
		v, err := c.VMs().Get(t.Context(), "tuned")
		require.NoError(t, err)
		return &v
	}

	network.apply(`{"name": "lab"}`)
	vm.apply(with(`"delete_protection": true, "start_order": 0, "start_delay": "1100ms", "shutdown_timeout": "300s",
		"keyboard": "DE", "cpu_weight": 100, "console_scrollback": "65536", "cpuid_hide": ["kvm"], "watchdog": "log",
		"cloud_init": {"search": ["Example.org"], "nic_addresses": ["1=DHCP"]},
		"nics": {"1": {"network": "lab", "trunk": "10, 20-29", "extra_macs": ["ANY"], "promiscuous": true}, "2": {"network": "lab"}}`))
	d := onNode().Latest()
	require.True(t, d.DeleteProtection)
	require.Equal(t, []any{0, 1.1, "5m0s", "de"}, []any{d.StartOrder, d.StartDelay, d.ShutdownTimeout, d.Keyboard})
	require.EqualValues(t, 64<<10, d.Console.Scrollback)

	vm.apply(with(`"keyboard": "en-us", "shutdown_timeout": "1m", "watchdog": "", "start_delay": "0s"`))
	require.True(t, onNode().Latest().DeleteProtection, "an omitted attribute keeps its value")

	require.ErrorContains(t, vm.tryToDestroy(), "apply delete_protection = false first")
	require.Equal(t, v1.StateRunning, onNode().State, "the refusal comes before the stop")
	vm.apply(with(`"delete_protection": false`))
	vm.destroy()
	network.destroy()
}

func TestTheKeyOfASCSIDiskIsItsPlace(t *testing.T) {
	tofu, c := onTestNode(t)
	vm := tofu.resource("ringo_vm")
	for _, name := range []string{"a", "b", "c"} {
		tofu.resource("ringo_volume").apply(`{"name": "main/` + name + `", "size": "1M"}`)
	}
	with := func(disks ...string) string {
		return `{"name": "db", "memory": "8M", "kernel": "talk", "running": false, "disks": {` + strings.Join(disks, ",") + `}}`
	}
	disk := func(key, volume, bus string) string {
		return fmt.Sprintf(`%q: {"volume": "main/%s", "bus": %q}`, key, volume, bus)
	}
	places := func() (all []string) {
		v, err := c.VMs().Get(t.Context(), "db")
		require.NoError(t, err)
		return diskSlots(v.Latest())
	}
	vm.apply(with(disk("1", "a", "virtio-scsi"), disk("1/10:0", "b", "virtio-scsi"), disk("2", "c", "virtio-scsi")))
	require.Equal(t, []string{"1", "1/10:0", "2"}, places())
	vm.apply(with(disk("1/10:0", "b", "virtio-scsi"), disk("2", "c", "nvme")))
	require.Equal(t, []string{"1/10:0", "2"}, places())
	vm.apply(with(disk("1/10:0", "b", "virtio-scsi"), disk("2", "c", "virtio-scsi")))
	require.Equal(t, []string{"1/10:0", "2"}, places())

	_, err := vm.plan(with(disk("1/2:0", "a", "nvme")))
	require.ErrorContains(t, err, "only a disk with a SCSI bus")
	_, err = vm.plan(with(disk("1/2", "a", "pvscsi")))
	require.ErrorContains(t, err, `such as "1/1:0"`)
}

func TestLifeOfAGroup(t *testing.T) {
	tofu, c := onTestNode(t)
	role, group := tofu.resource("ringo_role"), tofu.resource("ringo_group")
	role.apply(`{"name": "night", "rights": ["power", "console"]}`)
	group.apply(`{"name": "shift", "role": "night", "tags": ["shop"], "members": ["oli", "vic"]}`)
	const changed = `{"name": "shift", "role": "night", "members": ["vic"], "comment": "at night"}`
	group.apply(changed)
	all, err := c.Access().Groups(t.Context())
	require.NoError(t, err)
	require.Equal(t, []v1.Group{{Name: "shift", Role: "night", Members: "vic", Comment: "at night"}}, all)
	require.False(t, tofu.imported("ringo_group", "shift").differs(changed))

	role.apply(`{"name": "night", "rights": ["power"]}`)
	require.False(t, tofu.imported("ringo_role", "night").differs(`{"name": "night", "rights": ["power"]}`))
	require.ErrorContains(t, role.tryToDestroy(), "these groups have the role night: shift")
	group.destroy()
	role.destroy()
}
