package server_test

import (
	"net/http"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/api/client"
	"ringo/api/v1"
	"ringo/drivers/usb/registry"
	"ringo/node"
	"ringo/node/nodetest"
)

func threeUSBDevices() *nodetest.USB {
	bus := &nodetest.USB{}
	bus.Plug("1", registry.Identity{Vendor: 0x0403, Product: 0x6001, Name: "UART\x1b[2J"})
	bus.Plug("2", registry.Identity{})
	bus.Plug("3", registry.Identity{Name: "Keys", Refusal: "it is a keyboard"})
	return bus
}

// usbDevices returns the guest's PCI slots, and the owners of the node's devices.
func (p *tunedVM) usbDevices() any {
	synctest.Wait()
	owners := map[string]string{}
	for _, d := range p.Node.USB.Devices() {
		owners[d.Path] = p.Node.USB.Owner(d)
	}
	return []any{p.slots(), owners}
}

func TestUSBDevicesAreAssignedByAdministratorsAndBindAVMToItsNode(t *testing.T) {
	onFakeClock(t, assignUSB)
}

func assignUSB(t *testing.T) {
	i := install(t)
	i.Customize = func(h *node.Host) { h.USB = threeUSBDevices() }
	a, ctx := threeMembers(t, i)["a"], t.Context()
	ann, oli := a.As("ann"), a.As("oli")
	edit := func(c *client.Client, e v1.Edit) error {
		_, err := c.VMs().Patch(ctx, "other", client.Any, v1.VMPatch{Edits: []v1.Edit{e}})
		return err
	}
	add := func(entry string) v1.Edit { return v1.Edit{Op: v1.EditAdd, Key: "usb", Value: entry, YAML: true} }
	require.ErrorContains(t, edit(oli, add("{id: 0403:6001}")), "this needs administer")
	require.ErrorContains(t, edit(ann, add("{port: 00:14.0/3}")), `"Keys" at 0000:00:14.0/3 cannot be assigned: it is a keyboard`)
	require.NoError(t, edit(ann, add("{id: 0403:6001}")))
	require.NoError(t, edit(ann, add("{port: 0000:00:14.0/9}")))
	require.ErrorContains(t, ann.Do(ctx, http.MethodPost, "/v1/vms/other/protect", client.Any, v1.Protect{}, nil), "USB device cannot be an HA VM")

	a.act("other", v1.ActionStart)
	synctest.Wait()
	devices, err := oli.Node().USB(ctx)
	require.NoError(t, err)
	require.Equal(t, v1.USBDevice{Port: "0000:00:14.0/1", ID: "0403:6001", Product: "UART?[2J", Speed: "high", Owner: "other", VMs: []string{"other"}}, devices[0])
	require.Equal(t, v1.USBDevice{Port: "0000:00:14.0/9", VMs: []string{"other"}, Missing: true}, devices[3])
	var task v1.Task
	require.NoError(t, ann.Do(ctx, http.MethodPost, "/v1/vms/other/move", client.Any, v1.Move{To: "b"}, &task))
	require.ErrorContains(t, ann.Wait(ctx, task.ID, nil), "it has the USB device 0403:6001")
	for _, value := range []string{"0403:6001", "0000:00:14.0/9"} {
		require.NoError(t, edit(ann, v1.Edit{Op: v1.EditRemove, Key: "usb", Value: value}))
	}
	require.Empty(t, a.FindVM("other").Latest().USB)
}
