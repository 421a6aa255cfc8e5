package server_test

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/internal/passthrough"
	"ringo/node"
	"ringo/node/nodetest"
)

func TestPCIDevicesAreAssignedByAdministratorsAndBindAVMToItsNode(t *testing.T) {
	onFakeClock(t, assignPCI)
}

func assignPCI(t *testing.T) {
	i := install(t)
	i.Customize = func(h *node.Host) {
		m := &nodetest.Machine{}
		m.AddPCI(
			passthrough.Device{Address: "0000:01:00.0", Vendor: 0x144d, Product: 0xa808, Class: 0x010802, Group: 7, Reset: passthrough.ResetFLR},
			passthrough.Device{Address: "0000:02:00.0", Refusal: "it has neither MSI nor MSI-X"},
		)
		h.PCI, h.Unbind = m.Host.PCI, m.Host.Unbind
	}
	all := threeMembers(t, i)
	a, ctx := all["a"], t.Context()
	ann, oli := a.As("ann"), a.As("oli")
	assign := func(c *client.Client, vm, device string) error {
		_, err := c.VMs().Patch(ctx, vm, client.Any, v1.VMPatch{Edits: []v1.Edit{{Op: v1.EditAdd, Key: "pci", Value: "{device: " + device + "}", YAML: true}}})
		return err
	}
	require.ErrorContains(t, oli.Node().SetPCI(ctx, "01:00.0", v1.PCIEntry{Name: "ssd"}), "this needs administer")
	require.ErrorContains(t, ann.Node().SetPCI(ctx, "01:00.0", v1.PCIEntry{}), "it needs name")
	require.NoError(t, ann.Node().SetPCI(ctx, "01:00.0", v1.PCIEntry{Name: "ssd"}))
	require.NoError(t, ann.Node().SetPCI(ctx, "02:00.0", v1.PCIEntry{Name: "old"}))
	require.ErrorContains(t, assign(oli, "other", "ssd"), "this needs administer")
	require.ErrorContains(t, assign(ann, "other", "old"), "neither MSI nor MSI-X")
	require.NoError(t, assign(ann, "other", "ssd"))
	require.ErrorContains(t, ann.Do(ctx, http.MethodPost, "/v1/vms/other/protect", client.Any, v1.Protect{}, nil), "cannot be an HA VM")

	a.act("other", v1.ActionStart)
	devices, err := oli.Node().PCI(ctx)
	require.NoError(t, err)
	require.Equal(t, v1.PCIDevice{
		Address: "0000:01:00.0", ID: "144d:a808", Class: "010802", Kind: "NVMe", Product: "Samsung Electronics Co Ltd NVMe SSD Controller SM981/PM981/PM983",
		Group: new(7), Reset: "flr", Owner: "VM other", Name: "ssd", Use: "vm", VMs: []string{"other"},
	}, devices[0])
	var task v1.Task
	require.NoError(t, ann.Do(ctx, http.MethodPost, "/v1/vms/other/move", client.Any, v1.Move{To: "b"}, &task))
	require.ErrorContains(t, ann.Wait(ctx, task.ID, nil), "it has the PCI device ssd")
}
