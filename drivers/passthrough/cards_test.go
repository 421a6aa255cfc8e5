package passthrough

import (
	"encoding/binary"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/internal/passthrough"
)

// Places in a board's card or port.
const devCapFLR, devCtl, devSta, slotCtl, devCtl2, msixControl = 0x47, 0x48, 0x4a, 0x58, 0x68, 0x7e

// installed is a card behind a root port.
type installed struct {
	*board
	t          *testing.T
	root, card *pcitest.Function
}

func inSlot(t *testing.T, vendor, product uint16, test func(*testing.T, installed)) {
	synctest.Test(t, func(t *testing.T) {
		b := newBoard(t)
		test(t, installed{b, t, b.port(pci.Address{Device: 1}, 0x8086, 0x2030, 1), b.card(1, vendor, product, 0x020000)})
	})
}

func (s installed) assign() passthrough.Function {
	s.start()
	a, err := s.driverVM("0000:01:00.0")
	require.NoError(s.t, err)
	s.t.Cleanup(func() { require.NoError(s.t, a.Close()) })
	return a.Functions()[0]
}

func word(f *pcitest.Function, at int) int { return int(binary.LittleEndian.Uint16(f.Config[at:])) }

func TestRecoverAfterTheDriversReset(t *testing.T) {
	for name, reset := range map[string]func(*pcitest.Function){
		"everything":   (*pcitest.Function).ResetItself,
		"a BAR":        func(f *pcitest.Function) { f.Config[0x1c] = 0 },
		"memory space": func(f *pcitest.Function) { f.Config[4] &^= 2 },
		"MSI-X":        func(f *pcitest.Function) { f.Config[msixControl+1] = 0 },
		"No Snoop":     func(f *pcitest.Function) { f.Config[devCtl+1] |= 8 },
	} {
		inSlot(t, 0x15b3, 0x1003, func(t *testing.T, s installed) {
			f := s.assign()
			want := s.card.Config
			f.SetMaster(true)
			f.Tune(0x5000, 0)
			require.NoError(t, f.SetInterrupts(passthrough.MSIX))
			require.NoError(t, f.Connect(0, func() {}))
			require.False(t, f.Recover())
			reset(s.card)
			require.True(t, f.Recover(), name)
			require.Equal(t, want, s.card.Config, name)
		})
	}
}

func TestTuningKeepsWhatOthersDependOn(t *testing.T) {
	for root, relaxed := range map[uint16]int{0x2030: 0x10, 0x6f04: 0} {
		inSlot(t, 0x9005, 0x028f, func(t *testing.T, s installed) {
			binary.LittleEndian.PutUint16(s.root.Config[2:], root)
			s.card.Config[devCtl] = 0x30
			s.card.SetWritable(devCtl2, 0xff, 0xff)
			f := s.assign()
			f.Tune(0xffff, 0xffe6)
			require.Equal(t, []int{0x5020 | relaxed, 6}, []int{word(s.card, devCtl), word(s.card, devCtl2)})
			f.Tune(0, 0)
			require.Equal(t, 0x1020, word(s.card, devCtl), "reads are no smaller than the payload")
		})
	}
}

func TestChelsioT4IsActiveDuringItsReset(t *testing.T) {
	inSlot(t, 0x1425, 0x4401, func(t *testing.T, s installed) {
		var seen []int
		s.card.OnReset = func() { seen = []int{word(s.card, 4) & 4, word(s.card, msixControl) >> 14} }
		s.assign()
		require.Equal(t, []int{4, 3}, seen)
		require.Zero(t, word(s.card, 4)&4)
	})
}

func TestChelsioT5GetsNoAttributes(t *testing.T) {
	inSlot(t, 0x1425, 0x5401, func(t *testing.T, s installed) {
		s.root.Config[devCtl] = 0x10
		s.assign()
		require.Equal(t, 0x2000, word(s.root, devCtl))
	})
}

func TestPM961IsDisabledBeforeItsReset(t *testing.T) {
	inSlot(t, 0x144d, 0xa804, func(t *testing.T, s installed) {
		regs, seen := registers{0x14: 0x460001}, uint64(0)
		s.card.SetBAR(0, 0x4000, false, regs)
		s.card.OnReset = func() { seen = regs[0x14] }
		s.assign()
		require.EqualValues(t, 0x460000, seen)
	})
}

func TestTimesAroundTheResetOfAP3700(t *testing.T) {
	inSlot(t, 0x8086, 0x0953, func(t *testing.T, s installed) {
		var reset time.Time
		s.card.OnReset = func() { reset = time.Now() }
		f, began := s.assign(), time.Now()
		s.card.Config[devSta] = 1 << 5 // Transactions Pending
		require.NoError(t, f.Reset())
		require.GreaterOrEqual(t, reset.Sub(began), 700*time.Millisecond)
		require.GreaterOrEqual(t, time.Since(reset), 350*time.Millisecond)
	})
}

func TestBusResetKeepsTheFirmwaresSettings(t *testing.T) {
	inSlot(t, 0x1000, 0x0079, func(t *testing.T, s installed) {
		s.card.Config[devCapFLR], s.root.Config[0x43] = 0, 1 // a slot
		s.root.SetWritable(slotCtl, 0xff, 0xff)
		binary.LittleEndian.PutUint16(s.root.Config[slotCtl:], 0x1028)
		errorMask := int(s.card.AddExtended(0x01, 0, 0, 0, 0, 0, 0, 0x10, 0)) + 10
		barSize := int(s.card.AddExtended(0x15, 0, 0, 0, 0, 0x22, 13)) + 9
		var events int
		s.card.OnReset = func() { events, s.card.Config[errorMask], s.card.Config[barSize] = word(s.root, slotCtl), 0, 0 }
		s.assign()
		require.Equal(t, []int{0x20, 0x1028, 0x10, 13}, []int{events, word(s.root, slotCtl), word(s.card, errorMask), word(s.card, barSize)})
	})
}

func TestNoBusResetForAnASM1164(t *testing.T) {
	inSlot(t, 0x1b21, 0x1164, func(t *testing.T, s installed) {
		s.card.Config[devCapFLR] = 0
		s.start()
		require.Equal(t, passthrough.ResetNone, s.device("0000:01:00.0").Reset)
	})
}

func TestBCM5715SendsMSIOnlyWithINTxEnabled(t *testing.T) {
	inSlot(t, 0x14e4, 0x1678, func(t *testing.T, s installed) {
		s.card.AddMSI()
		f := s.assign()
		require.NoError(t, f.SetInterrupts(passthrough.MSI))
		require.NoError(t, f.Connect(0, func() {}))
		require.Zero(t, word(s.card, 4)&0x400)
	})
}

// The guest cannot hide a flood by changing its vectors.
func TestFloodIsLoggedOnce(t *testing.T) {
	inSlot(t, 0x8086, 0x10fb, func(t *testing.T, s installed) {
		f, lines := s.assign(), make(chan string, 100)
		pci.WatchFloods(s.devices, func(line string) { lines <- line }, t.Context().Done())
		for logged, atLimit := range []time.Duration{100 * time.Millisecond, time.Second} {
			for range 60 {
				require.NoError(t, f.SetInterrupts(passthrough.MSIX))
				require.NoError(t, f.Connect(0, func() {}))
				require.True(t, s.m.LastMSI().Assigned.Load())
				s.m.LastMSI().AtLimit.Store(int64(atLimit))
				time.Sleep(time.Second)
			}
			require.Len(t, lines, logged)
		}
		require.Contains(t, <-lines, "0000:01:00.0 [8086:10fb] (driver of driver) exceeds")
	})
}

func TestPortAcceptsLTRAfterABusReset(t *testing.T) {
	inSlot(t, 0x10ec, 0x8125, func(t *testing.T, s installed) {
		s.root.SetWritable(devCtl2, 0xff, 0xff)
		s.card.Config[devCapFLR], s.root.Config[devCtl2+1] = 0, 4
		s.card.OnReset = func() { s.root.Config[devCtl2+1] = 0 }
		s.assign()
		require.Equal(t, 0x400, word(s.root, devCtl2))
	})
}
