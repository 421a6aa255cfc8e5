package passthrough

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/passthrough"
)

// physical is a card that may enable four VFs.
type physical struct {
	*card
	calls []int
}

func (*physical) VFs() (int, uint16) { return 4, 0x10ed }

func (p *physical) SetVFs(n int) error {
	p.calls = append(p.calls, n)
	if n > 4 {
		return errors.New("too many")
	}
	return nil
}

type virtual struct {
	*card
	changed func(bool)
}

func (v *virtual) Watch(changed func(bool)) bool {
	v.changed = changed
	return true
}

func TestSRIOVCapability(t *testing.T) {
	const at = 0x160
	pf := &physical{}
	g := newGuestWith(t, true, func(c *card) passthrough.Function {
		pf.card = c
		return pf
	})
	g.functions[0].log = t.Logf
	for reg := uint64(at); reg < at+sriovSize; reg += 4 {
		if reg != at+8 && reg != at+0x10 {
			g.put(reg, 4, ^uint32(0))
		}
	}
	for reg, want := range map[uint64]uint32{
		0x140: 0x1601_0003, at: 0x1a01_0010, at + 4: 1, at + 8: 0, at + 0xc: 4 << 16, at + 0x10: slot << 19,
		at + 0x14: 0x1_0100, at + 0x18: 0x10ed << 16, at + 0x1c: 1, at + 0x20: 1, at + 0x24: 0, at + 0x38: 0,
	} {
		require.Equal(t, want, g.get(reg), "register %#x", reg)
	}
	require.EqualValues(t, 2, g.LastBus())

	g.put(at+0x10, 2, 5)
	g.put(at+8, 2, 9)
	require.Zero(t, g.get(at+8)&1, "the host has refused")
	g.put(at+0x10, 2, 3)
	g.put(at+8, 2, 9)
	g.put(at+0x10, 2, 1)
	g.put(at+8, 2, 0xffff)
	require.Equal(t, []uint32{9, 3}, []uint32{g.get(at + 8), g.get(at+0x10) & 0xffff}, "NumVFs is fixed while they are enabled")
	g.put(at+8, 1, 0)
	g.put(at+8, 1, 1)
	require.Equal(t, []int{5, 3, 0, 3}, pf.calls)
	g.Devices.Reset()
	require.Zero(t, g.get(at+8))
	require.Empty(t, g.written, "nothing reaches the hardware's capability")
}

func TestVFGoesAndComesBack(t *testing.T) {
	vf := &virtual{}
	g := newGuestWith(t, false, func(c *card) passthrough.Function {
		vf.card = c
		return vf
	})
	mapped := func() bool {
		_, is := g.stage2.Lookup(guestBAR0)
		return is
	}
	g.put(4, 2, 6)
	g.put(0x72, 2, 0x8000)
	g.store(guestBAR4+0x100c, 0)
	require.Len(t, g.card.signals, 1)

	vf.changed(false)
	require.NoError(t, g.card.Reset())
	g.put(4, 2, 0)
	g.put(4, 2, 6)
	g.store(guestBAR4+0x101c, 0)
	g.store(guestBAR0, 1)
	require.False(t, mapped() || g.master)
	require.Empty(t, g.bar)
	require.Empty(t, g.card.signals)

	vf.changed(true)
	require.True(t, mapped() && g.master)
	require.Len(t, g.card.signals, 2)

	vf.changed(false)
	g.Devices.Reset()
	g.put(4, 2, 6)
	require.False(t, mapped(), "a reset of the guest does not bring it back")
	require.NoError(t, g.Devices.Close())
	require.Nil(t, vf.changed)
}
