package pci_test

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
)

// scratch is a card's one register.
type scratch struct{ atomic.Uint64 }

func (s *scratch) Load(uint32, int) uint64         { return s.Uint64.Load() }
func (s *scratch) Store(_ uint32, _ int, v uint64) { s.Uint64.Store(v) }

// newCard returns a card with a register in a 64-bit BAR, a second BAR, and a Max_Payload_Size of 256 bytes.
func newCard(size uint64) (*pcitest.Function, *scratch) {
	f, register := pcitest.NewFunction(0x144d, 0xa80a, 0x010802), &scratch{}
	f.AddExpress(0, true)
	f.Config[f.Config[0x34]+4] = 1
	f.SetBAR(0, size, false, register)
	f.AddMSIX(2, 2)
	return f, register
}

// tenant is a pci.SlotUser whose driver writes 1 to the register of each card.
type tenant struct {
	slot *pcitest.Slot

	mu       sync.Mutex
	events   []string
	log      string
	device   *pci.Device
	regs     pci.Registers
	disowned bool
}

func (u *tenant) note(format string, args ...any) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.events = append(u.events, fmt.Sprintf(format, args...))
}

func (u *tenant) Owns([]*pci.Device) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return !u.disowned
}

func (u *tenant) Attach(_ *pci.Slot, functions []*pci.Device) error {
	d := functions[0]
	regs, err := d.Registers(0)
	if err != nil {
		return err
	}
	d.Enable()
	if _, err := d.Interrupts(2); err != nil {
		return err
	}
	regs.Store32(0, 1)
	u.note("attach")
	u.mu.Lock()
	defer u.mu.Unlock()
	u.device, u.regs = d, regs
	return nil
}

func (u *tenant) Detach(_ *pci.Slot, functions []*pci.Device, why pci.Departure) bool {
	u.note("%s; gone %v, DMA %v", why, functions[0].Gone(), u.slot.PassesDMA())
	return true
}

func (u *tenant) Infof(format string, args ...any) { u.Warnf(format, args...) }

func (u *tenant) Warnf(format string, args ...any) {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.log += fmt.Sprintf(format, args...) + "\n"
}

// after lets time pass, and returns the calls of Attach and Detach since its last call.
func (u *tenant) after(d time.Duration) []string {
	time.Sleep(d)
	synctest.Wait()
	u.mu.Lock()
	defer u.mu.Unlock()
	events := u.events
	u.events = nil
	return events
}

// The events of a tenant.
var (
	attached = []string{"attach"}
	pulled   = string(pci.Pulled) + "; gone true, DMA false"
	linkLost = string(pci.LinkLost) + "; gone true, DMA false"
	released = string(pci.Released) + "; gone false, DMA true"
)

// serve runs the last slot of a machine until the test ends.
func serve(t *testing.T, m *pcitest.Machine, fake *pcitest.Slot) (*tenant, *pci.Slot) {
	u, devices := &tenant{slot: fake}, pci.Scan(m)
	slots := pci.Slots(m, devices, func(*pci.Device) bool { return true })
	s := slots[len(slots)-1]
	if len(devices) > 0 {
		require.NoError(t, u.Attach(s, devices))
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx, u) })
	t.Cleanup(func() {
		cancel()
		running.Wait()
	})
	u.after(2 * time.Second)
	return u, s
}

// withSlot runs a test in simulated time, on a slot that is empty or has had a card since boot.
func withSlot(t *testing.T, name string, k pcitest.SlotKind, occupied bool, test func(*testing.T, *pcitest.Machine, *pcitest.Slot, *tenant)) {
	t.Run(name, func(t *testing.T) {
		synctest.Test(t, func(t *testing.T) {
			m := pcitest.New()
			fake := m.AddSlot(pci.Address{Device: 2}, 1, k)
			if occupied {
				f, _ := newCard(16 << 10)
				fake.Boot(f)
			}
			u, _ := serve(t, m, fake)
			test(t, m, fake, u)
		})
	})
}

var slotKinds = map[string]pcitest.SlotKind{
	"plain":               {},
	"no power controller": {NoPower: true},
	"no presence detect":  {NoPower: true, NoPresence: true},
	"no link reporting":   {NoLinkReport: true},
	"no completions":      {NoCompletion: true},
	"DPC":                 {DPC: true},
	"DPC, only the link":  {DPC: true, NoPower: true, NoPresence: true},
	"slow link":           {Training: 3 * time.Second},
	"slow card":           {Retry: 8 * time.Second},
}

func TestCardsComeAndGo(t *testing.T) {
	for name, k := range slotKinds {
		withSlot(t, name, k, true, func(t *testing.T, m *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			require.Empty(t, u.after(time.Minute), "the events of the boot do not count")
			for range 100 {
				s.Pull()
				require.Equal(t, []string{pulled}, u.after(time.Second))
				require.Empty(t, u.after(10*time.Second))
				require.Equal(t, pcitest.SlotView{Powered: k.NoPower, Power: "off", Attention: "off"}, s.View())
				require.Zero(t, m.OpenMSIs())

				f, register := newCard(16 << 10)
				s.Insert(f)
				require.Equal(t, attached, u.after(15*time.Second), u.log)
				require.EqualValues(t, 1, register.Load(0, 4))
				require.Equal(t, pcitest.SlotView{Powered: true, Power: "on", Attention: "off"}, s.View())
			}
			require.Zero(t, s.FatalErrors())
		})
	}
}

// TestOldDriverNeverReachesTheNextCard swaps two cards between two looks at the slot.
func TestOldDriverNeverReachesTheNextCard(t *testing.T) {
	for name, k := range slotKinds {
		withSlot(t, name, k, true, func(t *testing.T, m *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			oldDevice, oldRegs := u.device, u.regs
			f, register := newCard(16 << 10)
			s.Pull()
			s.Insert(f)
			events := u.after(20 * time.Second)
			require.Len(t, events, 2)
			require.Contains(t, events[0], "gone true, DMA false")

			require.True(t, oldDevice.Gone())
			oldRegs.Store32(0, 7)
			oldDevice.Isolate()
			require.Equal(t, ^uint32(0), oldRegs.Load32(0))
			require.EqualValues(t, 1, register.Load(0, 4))
			require.True(t, s.PassesDMA())
			require.NotZero(t, u.device.Config.Load16(4)&4)
		})
	}
}

func TestLinkThatFlapsMakesANewCard(t *testing.T) {
	for _, name := range []string{"plain", "no power controller", "no presence detect", "DPC"} {
		withSlot(t, name, slotKinds[name], true, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			s.Flap()
			require.Equal(t, []string{linkLost, "attach"}, u.after(5*time.Second))
		})
	}
	withSlot(t, "again and again", pcitest.SlotKind{}, true, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
		starts := 0
		for range 100 {
			s.Flap()
			starts += strings.Count(strings.Join(u.after(5*time.Second), ""), "attach")
		}
		require.InDelta(t, 10, starts, 3, "it waits longer each time")
	})
}

// TestCardThatIsCutOffIsReset: it has kept its link, and would go on with the commands of its last driver.
func TestCardThatIsCutOffIsReset(t *testing.T) {
	withSlot(t, "without a power controller", pcitest.SlotKind{NoPower: true}, false, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
		f, _ := newCard(16 << 10)
		s.Insert(f)
		require.Equal(t, attached, u.after(time.Hour))
		resets := f.Resets.Load()
		u.device.CutOff()
		require.False(t, s.PassesDMA())
		require.Equal(t, []string{linkLost, "attach"}, u.after(5*time.Second))
		require.Greater(t, f.Resets.Load(), resets)
	})
}

func TestAttentionButton(t *testing.T) {
	for _, name := range []string{"plain", "no power controller"} {
		k := slotKinds[name]
		withSlot(t, name, k, true, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			s.Press()
			require.Empty(t, u.after(4*time.Second))
			require.Equal(t, "blinks", s.View().Power)
			s.Press()
			require.Empty(t, u.after(time.Minute), "the second press cancels")
			require.Equal(t, "on", s.View().Power)

			s.Press()
			require.Equal(t, []string{released}, u.after(time.Minute), "and the card stays off")
			require.Equal(t, pcitest.SlotView{Powered: k.NoPower, Power: "off", Attention: "off"}, s.View())
			require.False(t, s.PassesDMA())
			s.Press()
			require.Equal(t, attached, u.after(10*time.Second))

			s.Press()
			require.Empty(t, u.after(2*time.Second))
			s.Pull()
			require.Equal(t, []string{pulled}, u.after(time.Second), "the operator has not waited")

			u.after(5 * time.Second)
			f, _ := newCard(16 << 10)
			s.Insert(f)
			s.Press() // as QEMU does
			require.Equal(t, attached, u.after(time.Minute))
		})
	}
}

func TestPowerFault(t *testing.T) {
	withSlot(t, "until the card is changed", pcitest.SlotKind{}, true, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
		s.FailPower()
		require.Equal(t, []string{string(pci.PowerFault) + "; gone true, DMA false"}, u.after(time.Minute))
		require.Equal(t, pcitest.SlotView{Power: "off", Attention: "on"}, s.View())
		s.Pull()
		f, _ := newCard(16 << 10)
		s.Insert(f)
		require.Equal(t, attached, u.after(5*time.Second))
		require.Equal(t, "off", s.View().Attention)
	})
}

func TestCardsThatDoNotFit(t *testing.T) {
	for name, c := range map[string]struct {
		kind pcitest.SlotKind
		size uint64
		want string
	}{
		"no window":            {pcitest.SlotKind{Number: 4, NoWindow: true}, 16 << 10, "slot 4: its card cannot be used: it needs 20 KiB of MMIO space"},
		"a small window":       {pcitest.SlotKind{}, 2 << 20, "slot at 0000:00:02.0: its card cannot be used: it needs 2052 KiB"},
		"a switch's payloads":  {pcitest.SlotKind{Downstream: true, Payload: 2}, 16 << 10, "packets of 256 bytes, and its switch is set to 512"},
		"a card that is never": {pcitest.SlotKind{Retry: time.Hour}, 16 << 10, "it does not answer"},
	} {
		withSlot(t, name, c.kind, false, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			f, _ := newCard(c.size)
			s.Insert(f)
			require.Empty(t, u.after(10*time.Minute))
			require.Equal(t, 1, strings.Count(u.log, c.want), u.log)
			require.Equal(t, "on", s.View().Attention)
			s.Pull()
			u.after(2 * time.Second)
			require.Equal(t, "off", s.View().Attention)
		})
	}
}

func TestPayloadSizesMatch(t *testing.T) {
	for ports, want := range []uint16{0, 1, 1} {
		withSlot(t, fmt.Sprint(128<<ports), pcitest.SlotKind{Payload: byte(ports)}, false, func(t *testing.T, m *pcitest.Machine, s *pcitest.Slot, u *tenant) {
			f, _ := newCard(16 << 10)
			s.Insert(f)
			require.Equal(t, attached, u.after(5*time.Second))
			require.Equal(t, want, u.device.Config.Load16(u.device.Capability(pci.CapExpress)+8)>>5&7)
			require.Equal(t, want, m.Config(pci.Address{Device: 2}).Load16(0x48)>>5&7)
		})
	}
}

func TestPortOfASwitchGetsAWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const window, rootPort, upstreamPort = 1<<31 + 3<<24, 4, 5
		m := pcitest.New()
		m.AddBridge(pci.Address{Device: 2}, rootPort, 1, window, 4<<20)
		m.AddBridge(pci.Address{Bus: 1}, upstreamPort, 2, window, 4<<20)
		m.AddSlot(pci.Address{Bus: 2}, 3, pcitest.SlotKind{Downstream: true}) // it has the first 2 MiB
		s := m.AddSlot(pci.Address{Bus: 2, Device: 1}, 4, pcitest.SlotKind{Downstream: true, NoWindow: true})
		u, _ := serve(t, m, s)
		f, register := newCard(16 << 10)
		s.Insert(f)
		require.Equal(t, attached, u.after(5*time.Second), u.log)
		require.EqualValues(t, 1, register.Load(0, 4))
		require.Equal(t, []uint64{window + 2<<20, window + 2<<20 + 16<<10}, u.device.MemoryAddresses())

		m.Unplug(pci.Address{Bus: 2, Device: 1}) // the whole switch goes
		m.Unplug(pci.Address{Bus: 4})
		require.Len(t, u.after(time.Minute), 1)
		require.True(t, u.device.Gone())
	})
}

func TestSlotsOfOthersAreLeftAlone(t *testing.T) {
	m := pcitest.New()
	f, _ := newCard(16 << 10)
	m.AddSlot(pci.Address{Device: 2}, 1, pcitest.SlotKind{Number: 7}).Boot(f)
	devices := pci.Scan(m)
	require.Empty(t, pci.Slots(m, devices, func(*pci.Device) bool { return false }))
	require.Nil(t, devices[0].Slot())
	require.Equal(t, "slot 7", devices[0].Place())

	withSlot(t, "a VM gets the card later", pcitest.SlotKind{}, true, func(t *testing.T, _ *pcitest.Machine, s *pcitest.Slot, u *tenant) {
		u.mu.Lock()
		u.disowned = true
		u.mu.Unlock()
		s.Flap()
		require.Empty(t, u.after(time.Minute))
		require.Zero(t, s.PowerCycles())
		require.Contains(t, u.log, "hot-plug is off until the node restarts")
	})
}

func TestLocate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		fake := m.AddSlot(pci.Address{Device: 2}, 1, pcitest.SlotKind{})
		u, s := serve(t, m, fake)
		require.NoError(t, s.Locate(true))
		f, _ := newCard(16 << 10)
		fake.Insert(f)
		require.Equal(t, attached, u.after(5*time.Second))
		require.Equal(t, pcitest.SlotView{Powered: true, Power: "on", Attention: "blinks"}, fake.View())
		require.NoError(t, s.Locate(false))
		require.Equal(t, "off", fake.View().Attention)
	})
}
