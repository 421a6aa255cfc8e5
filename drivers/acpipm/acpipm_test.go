package acpipm

import (
	"context"
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
)

// chipset has the registers of Intel's ICH9 at port 400H, with firmware behind port B2H that takes
// a while to enter ACPI mode.
type chipset struct {
	ports    [0x30]byte
	enterAt  time.Time // zero: the firmware was not asked
	enterFor time.Duration
}

const (
	status, enable, control, gpeStatus, gpeEnable = 0, 2, 4, 0x20, 0x28
)

func (c *chipset) Ports(base uint16, _ uint32) pci.Registers { return window{c: c, base: uint32(base)} }

// window implements the accesses that the registers allow; any other panics.
type window struct {
	pci.Registers
	c    *chipset
	base uint32
}

func (w window) Load16(off uint32) uint16 {
	if at := w.c.enterAt; !at.IsZero() && !time.Now().Before(at) {
		w.c.ports[control] |= 1
	}
	return binary.LittleEndian.Uint16(w.c.ports[w.base+off-0x400:])
}

func (w window) Store8(off uint32, v uint8) {
	switch at := w.base + off - 0x400; {
	case w.base == 0xb2:
		if v == 0xa0 {
			w.c.enterAt = time.Now().Add(w.c.enterFor)
		}
	case at < enable || at >= gpeStatus && at < gpeEnable:
		w.c.ports[at] &^= v
	default:
		w.c.ports[at] = v
	}
}

func (w window) Store16(off uint32, v uint16) {
	if w.base+off >= 0x400+gpeStatus {
		panic("a word is written to a GPE register")
	}
	w.Store8(off, uint8(v))
	w.Store8(off+1, uint8(v>>8))
}

// used is a chip set as firmware leaves it after a start by the button.
func used() *chipset {
	c := &chipset{enterFor: 40 * time.Millisecond}
	copy(c.ports[:], []byte{0x01, 0x81, 0x01, 0x44})
	for i := gpeStatus; i < len(c.ports); i++ {
		c.ports[i] = 0x5a
	}
	return c
}

// fadt describes the chip set by the fields of ACPI 1.0, or by the extended ones alone.
func fadt(extended bool) []byte {
	t := make([]byte, 116)
	put := func(old, new int, port uint32) {
		if extended {
			t[new], old = 1, new+4
		}
		binary.LittleEndian.PutUint32(t[old:], port)
	}
	if extended {
		t = make([]byte, 244)
	}
	t[48] = 0xb2
	t[52] = 0xa0
	t[88] = 4
	t[89] = 2
	t[92] = 16
	put(56, 148, 0x400)
	put(64, 172, 0x404)
	put(80, 220, 0x420)
	return t
}

func TestButton(t *testing.T) {
	for _, extended := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			c := used()
			p := New(c, fadt(extended))
			wait := func() error {
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute+time.Millisecond)
				defer cancel()
				return p.WaitButton(ctx)
			}
			require.NoError(t, p.TakeButton())
			require.Equal(t, []byte{0, 0, 0, 0x41, 1}, c.ports[:5], "only the button is enabled, and wake by PCI Express stays off")
			require.Equal(t, make([]byte, 16), c.ports[gpeStatus:])
			require.Error(t, wait(), "the press that turned the machine on does not count")
			c.ports[status+1] = 0x01
			require.NoError(t, wait())
			require.Error(t, wait(), "a press counts once")
			c.ports[status], c.ports[status+1] = 0xff, 0xff
			require.Error(t, wait(), "nothing answers at the port")
		})
	}
}

func TestButtonThatStaysWithTheFirmware(t *testing.T) {
	changed := func(at int, v byte) []byte {
		t := fadt(true)
		t[at] = v
		return t
	}
	for want, table := range map[string][]byte{
		"by AML": changed(112, 1<<4), "no power management": changed(114, 1<<4), "in I/O space": changed(148, 0), "names no": nil,
	} {
		c := used()
		require.ErrorContains(t, New(c, table).TakeButton(), want)
		require.Equal(t, used(), c, "nothing is changed")
	}
	synctest.Test(t, func(t *testing.T) {
		c := used()
		c.enterFor = time.Hour
		require.ErrorContains(t, New(c, fadt(false)).TakeButton(), "does not enter ACPI mode")
		require.Equal(t, used().ports, c.ports, "the firmware keeps its events")
	})
}

func TestPreparePowerOff(t *testing.T) {
	c := used()
	New(c, fadt(false)).PreparePowerOff()
	require.Equal(t, []byte{0, 0}, c.ports[:2])
	require.Equal(t, make([]byte, 16), c.ports[gpeStatus:])
	New(c, nil).PreparePowerOff()
}
