package pci

import (
	"fmt"
	"time"
)

// Resets (PCI Express Base Specification 5.0, section 6.6 "PCI Express Reset - Rules").
const (
	resetTime = 100 * time.Millisecond // before a function may be accessed again
	// readyTime is how long it may then take to answer. Linux grants as much.
	readyTime = time.Minute
	// selfResetTime is how long a function may take to answer after a guest's driver has reset it. mlx4 allows the
	// same.
	selfResetTime = 2 * time.Second
	drainTime     = 700 * time.Millisecond // for pending transactions, as in Linux
	slowFLRTime   = 250 * time.Millisecond
	// powerTime is the pause after a change of the power state. The specification's 10 ms are too short for Ryzen's
	// xHCI.
	powerTime = 20 * time.Millisecond

	capAdvanced     = 0x13   // conventional PCI's FLR; Linux: PCI_CAP_ID_AF
	advancedCap     = 3      // Linux: PCI_AF_CAP
	advancedControl = 4      // Linux: PCI_AF_CTRL
	advancedStatus  = 5      // Linux: PCI_AF_STATUS
	advancedHasFLR  = 3      // Linux: PCI_AF_CAP_TP | PCI_AF_CAP_FLR
	powerNoReset    = 1 << 3 // Linux: PCI_PM_CTRL_NO_SOFT_RESET

	regBridgeControl = 0x3e   // Linux: PCI_BRIDGE_CONTROL
	bridgeBusReset   = 1 << 6 // Linux: PCI_BRIDGE_CTL_BUS_RESET
)

// HasFLR reports whether the function has a function-level reset.
func (d *Device) HasFLR() bool { return d.flrControl() != nil }

// flrControl returns the function that starts an FLR, or nil.
func (d *Device) flrControl() func() {
	express, advanced := d.Capability(CapExpress), d.Capability(capAdvanced)
	switch {
	case brokenFLR(d):
	case express != 0 && (d.PF != nil || d.Config.Load32(express+expressDevCap)&devCapFLR != 0): // the 82599's VFs do not announce it
		return func() { d.Config.Store16(express+expressDevCtl, d.Config.Load16(express+expressDevCtl)|devCtlFLR) }
	case advanced != 0 && d.Config.Load8(advanced+advancedCap)&advancedHasFLR == advancedHasFLR:
		return func() { d.Config.Store8(advanced+advancedControl, 1) }
	}
	return nil
}

// Reset is a function-level reset: the device forgets everything but its
// addresses. It takes 100 ms. Devices without it give ErrAbsent.
func (d *Device) Reset() error { return d.FLR(d.Save()) }

// FLR does a function level reset, and then restores a saved configuration.
func (d *Device) FLR(s *State) error {
	start := d.flrControl()
	if start == nil {
		return fmt.Errorf("%v: function-level reset: %w", d, ErrAbsent)
	}
	d.Drain()
	if disableBeforeFLR(d) {
		d.disableNVMe()
	}
	if c := d.Capability(CapMSIX); c != 0 && activeDuringFLR(d) {
		d.Config.Store16(c+msixControl, d.Config.Load16(c+msixControl)|msixEnable|msixMask)
		d.command(commandMaster, 0)
	}
	start()
	time.Sleep(resetTime)
	if slowFLR(d) {
		defer time.Sleep(slowFLRTime)
	}
	return d.recover(s, "a function-level reset")
}

// disableNVMe clears CC.EN, and waits until CSTS.RDY is clear too, for at most the time in CAP.TO.
func (d *Device) disableNVMe() {
	const capabilities, config, status, enableAndShutdown = 0, 0x14, 0x1c, 0xc001
	r, err := d.Registers(0)
	if err != nil {
		return
	}
	d.command(commandMemory, 0)
	r.Store32(config, r.Load32(config)&^enableAndShutdown)
	poll(time.Duration(r.Load32(capabilities)>>24+1)*time.Second/2, func() bool { return r.Load32(status)&1 == 0 })
}

// poll reports whether a condition comes true in time.
func poll(limit time.Duration, done func() bool) bool {
	for wait, end := time.Millisecond, time.Now().Add(limit); !done(); wait = min(2*wait, 100*time.Millisecond) {
		if time.Now().After(end) {
			return false
		}
		time.Sleep(wait)
	}
	return true
}

// Drain disables the function, and gives it time to complete the requests that it has begun.
func (d *Device) Drain() {
	d.Disable()
	express, advanced := d.Capability(CapExpress), d.Capability(capAdvanced)
	poll(drainTime, func() bool {
		return (express == 0 || d.Config.Load16(express+expressDevSta)&devStaPending == 0) &&
			(advanced == 0 || d.Config.Load8(advanced+advancedStatus)&1 == 0)
	})
}

// answers reports whether the function answers again after a reset. The vendor ID would not show that, since it reads
// as 1 while the function asks for a retry.
func (d *Device) answers() bool { return d.Config.Load32(regCommand) != ^uint32(0) }

// recover waits until the function answers after a reset, and restores it.
func (d *Device) recover(s *State, after string) error {
	if !poll(readyTime, d.answers) {
		return fmt.Errorf("%v: it did not come back from %s", d, after)
	}
	d.Restore(s)
	return nil
}

// Forgot reports whether the function has lost the state s, as it does in a reset through its vendor's registers. If
// such a reset is still running, Forgot waits for its end.
func (d *Device) Forgot(s *State) bool {
	if !poll(selfResetTime, d.answers) {
		return false
	}
	for at := uint32(regBAR0); at < regBAR0+4*nBARs; at += 4 {
		if d.Config.Load32(at) != s.header[at/4] {
			return true
		}
	}
	c := d.Capability(CapExpress)
	return s.header[regCommand/4]&^d.Config.Load32(regCommand)&commandMemory != 0 ||
		c != 0 && (d.Config.Load16(c+expressDevCtl)^s.control)&(devCtlPayload|devCtlNoSnoop) != 0
}

// SurvivesBusReset reports whether the bridge above the function may reset it.
func (d *Device) SurvivesBusReset() bool { return !brokenBusReset(d) }

// muteSlot keeps a port from reporting that its link goes down, until unmute is called. Otherwise firmware that handles
// hot-plug would assume that the card was removed.
func (d *Device) muteSlot() (unmute func()) {
	c := d.Capability(CapExpress)
	if c == 0 || d.Config.Load16(c+expressFlags)&expressHasSlot == 0 || d.Config.Load16(c+expressSlotCtl)&slotCtlPresence == 0 {
		return func() {}
	}
	before := d.Config.Load16(c + expressSlotCtl)
	d.setExpress(expressSlotCtl, slotCtlPresence, 0)
	return func() {
		d.Config.Store16(c+expressSlotSta, slotStaPresence)
		d.setExpress(expressSlotCtl, slotCtlPresence, before)
	}
}

// ResetsInD3 reports whether the function is reset on its way from D3hot to D0.
func (d *Device) ResetsInD3() bool {
	c := d.Capability(CapPower)
	return c != 0 && d.Config.Load16(c+powerControl)&powerNoReset == 0 && !ignoresD3(d)
}

// ResetByD3 resets a function by a round trip through D3hot, and then restores a saved configuration.
func (d *Device) ResetByD3(s *State) error {
	d.Drain()
	if err := d.PowerCycle(); err != nil {
		return err
	}
	return d.recover(s, "D3hot")
}

// ResetBus resets all functions behind one bridge, which has no other bridge behind it, and gives
// each its saved configuration.
func ResetBus(devices []*Device, states []*State) error {
	// settle is what conventional PCI demands, and covers the training of a link.
	const hold, settle = 2 * time.Millisecond, time.Second
	for _, d := range devices {
		d.Drain()
	}
	port := devices[0].port()
	defer port.muteSlot()()
	bridge := port.Config
	control := bridge.Load16(regBridgeControl) &^ bridgeBusReset
	bridge.Store16(regBridgeControl, control|bridgeBusReset)
	time.Sleep(hold)
	bridge.Store16(regBridgeControl, control)
	time.Sleep(settle)
	for i, d := range devices {
		if err := d.recover(states[i], "a reset of its bus"); err != nil {
			return err
		}
	}
	return nil
}

// State is the configuration that the firmware has given a function, and that a reset clears.
type State struct {
	header  header
	control uint16 // Device Control
	portLTR bool   // the port above accepts its latency reports
	words   []savedWord
}

type savedWord struct {
	at    uint32
	value uint16
}

// Save reads the function's State.
func (d *Device) Save() *State {
	s := &State{header: d.header()}
	save := func(capability uint32, offsets ...uint32) {
		for _, off := range offsets {
			if capability != 0 && capability+off < 0x1000 {
				s.words = append(s.words, savedWord{capability + off, d.Config.Load16(capability + off)})
			}
		}
	}
	save(d.ExtendedCapability(extLTR), 4, 6) // before it is enabled in the second control register
	save(d.ExtendedCapability(extACS), acsControl)
	// Save the error masks too. The firmware masks the errors that it would otherwise treat as fatal.
	save(d.ExtendedCapability(extAER), 0x08, 0x0a, 0x0c, 0x0e, 0x14, 0x18)
	if c := d.ExtendedCapability(extResize); c != 0 && c+8 < 0x1000 { // the BAR sizes that the firmware has chosen
		for i := range min(uint32(d.Config.Load16(c+8)>>5&7), nBARs) {
			save(c, 8+8*i)
		}
	}
	express := d.Capability(CapExpress)
	if express != 0 {
		s.control = d.Config.Load16(express + expressDevCtl)
	}
	save(express, expressDevCtl, expressLinkCtl)
	if express != 0 && d.Config.Load16(express+expressFlags)&15 >= 2 {
		save(express, expressDevCtl2)
		s.portLTR = len(d.Bridges) > 0 && d.port().acceptsLTR()
	}
	return s
}

// Restore writes a State back.
func (d *Device) Restore(s *State) {
	if s.portLTR { // a port clears this when its link goes down, and then treats a latency report as an error
		d.port().setExpress(expressDevCtl2, devCtl2LTR, devCtl2LTR)
	}
	for _, w := range s.words {
		d.Config.Store16(w.at, w.value)
	}
	d.restore(s.header)
}

// header is what a device may forget, with its addresses.
type header [16]uint32

func (d *Device) header() (h header) {
	for i := range h {
		h[i] = d.Config.Load32(uint32(i) * 4)
	}
	return h
}

func (d *Device) restore(h header) {
	for i := len(h) - 1; i > 0; i-- { // the command comes last
		d.Config.Store32(uint32(i)*4, h[i])
	}
}

// Wake turns a device on that the system before Ringo has put to sleep, state D3hot. Linux
// does so with USB controllers before a kexec.
func (d *Device) Wake() {
	if c := d.Capability(CapPower); c != 0 && d.Config.Load16(c+powerControl)&powerD3hot != 0 {
		h := d.header()
		d.setPowerState(c, 0)
		d.restore(h)
	}
}

// The control register of the power management capability.
const (
	powerControl = 4 // Linux: PCI_PM_CTRL
	powerD3hot   = 3 // all bits of the state
)

// PowerCycle takes the device to D3hot and back, and restores its header. Devices without power
// management give ErrAbsent.
func (d *Device) PowerCycle() error {
	c := d.Capability(CapPower)
	if c == 0 {
		return fmt.Errorf("%v: power management: %w", d, ErrAbsent)
	}
	h := d.header()
	d.setPowerState(c, powerD3hot)
	d.setPowerState(c, 0)
	d.restore(h)
	return nil
}

func (d *Device) setPowerState(c uint32, state uint16) {
	d.Config.Store16(c+powerControl, d.Config.Load16(c+powerControl)&^powerD3hot|state)
	time.Sleep(powerTime)
}
