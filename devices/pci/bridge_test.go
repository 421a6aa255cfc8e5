package pci_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/devtest"
	"ringo/devices/pci"
)

// slotOf is a place on any bus, as the fixture takes it.
func slotOf(bus, slot int) int { return bus*pci.Slots + slot }

func withBridgedNIC(t *testing.T) (*q35, *pci.Function) {
	q, nic := newQ35(t, true), &pci.Function{Name: "nic", ID: pci.ID{Vendor: 0x1AF4}, Pin: 1}
	nic.BARs[0] = pci.BAR{Size: 4096, Handler: make(ram, 4096)}
	require.NoError(t, q.AddToBus(2, 18, nic))
	return q, nic
}

func TestABridgeLeadsToTheBusThatFirmwareAssigns(t *testing.T) {
	const secondBridge, busNumbers, absent = 2 << 12, 0x18, 0xFFFF
	q, nic := withBridgedNIC(t)
	require.EqualValues(t, 0x80, q.get(0, 0x0E, 1), "the host bridge has more functions")
	require.EqualValues(t, 1, q.get(0, secondBridge+0x0E, 1), "the header's type")
	require.EqualValues(t, absent, q.get(slotOf(2, 18), 0, 2))
	require.EqualValues(t, absent, q.get(18, 0, 2))

	q.set(0, secondBridge+busNumbers, 4, 0x09_09_00)
	require.EqualValues(t, 0x1AF4, q.get(slotOf(9, 18), 0, 2))
	require.EqualValues(t, absent, q.get(slotOf(2, 18), 0, 2))
	ports, vendor := q.Ports(nil), make([]byte, 2)
	ports.Write(0, []byte{0, 18 << 3, 9, 0x80})
	ports.Read(4, vendor)
	require.EqualValues(t, 0x1AF4, devices.Value(vendor))

	q.set(slotOf(9, 18), 0x10, 4, 0xC000_0000)
	q.set(slotOf(9, 18), 0x04, 2, 2)
	nic.SetINTx(true)
	restored, _ := withBridgedNIC(t)
	devtest.RoundTrip(t, q.Root, restored.Root)
	require.EqualValues(t, 0x1AF4, restored.get(slotOf(9, 18), 0, 2))
	require.Len(t, restored.mmio.Regions(), 1)
	require.True(t, restored.lines[18%4].Level())
}

func TestBridgesNeedFirmware(t *testing.T) {
	require.ErrorIs(t, newQ35(t, false).AddToBus(1, 0, &pci.Function{}), pci.ErrFunction)
	require.ErrorIs(t, newQ35(t, true).AddToBus(pci.MaxBus+1, 0, &pci.Function{}), pci.ErrFunction)
}

func TestExpansionROM(t *testing.T) {
	const bar, at, enabled = 0x30, 0xC000_0000, 1
	q := newQ35(t, true)
	require.NoError(t, q.Add(3, &pci.Function{Name: "adapter", ROM: append(make([]byte, 4096), 0x55, 0xAA)}))
	read := func() uint64 {
		p := make([]byte, 4)
		q.mmio.Read(at+4096, p)
		return devices.Value(p)
	}
	q.set(3, bar, 4, 0xFFFF_FFFE)
	require.EqualValues(t, 0xFFFF_E000, q.get(3, bar, 4), "its size")
	q.set(3, bar, 4, at|enabled)
	require.EqualValues(t, 0xFFFF_FFFF, read(), "memory space is off")
	q.set(3, 0x04, 2, 2)
	require.EqualValues(t, 0xAA55, read())
	q.set(3, bar, 4, at)
	require.EqualValues(t, 0xFFFF_FFFF, read())
	q.set(3, bar, 4, at|enabled)
	q.Remove(3)
	require.Empty(t, q.mmio.Regions())
}
