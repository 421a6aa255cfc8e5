package pci

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/internal/oplock"
)

// Registers of a slot (PCI Express Base Specification 5.0, sections 7.5.3.6 to 7.5.3.11).
const (
	expressHasSlot = 1 << 8 // Linux: PCI_EXP_FLAGS_SLOT
	expressLinkCap = 0x0c   // Linux: PCI_EXP_LNKCAP
	expressLinkSta = 0x12   // Linux: PCI_EXP_LNKSTA
	expressSlotCap = 0x14   // Linux: PCI_EXP_SLTCAP

	linkCapReportsActive = 1 << 20 // Linux: PCI_EXP_LNKCAP_DLLLARC
	linkCtlDisable       = 1 << 4  // Linux: PCI_EXP_LNKCTL_LD
	linkStaActive        = 1 << 13 // Linux: PCI_EXP_LNKSTA_DLLLA

	slotCapPower          = 1 << 1  // Linux: PCI_EXP_SLTCAP_PCP
	slotCapLatch          = 1 << 2  // Linux: PCI_EXP_SLTCAP_MRLSP
	slotCapAttentionLight = 1 << 3  // Linux: PCI_EXP_SLTCAP_AIP
	slotCapPowerLight     = 1 << 4  // Linux: PCI_EXP_SLTCAP_PIP
	slotCapHotPlug        = 1 << 6  // Linux: PCI_EXP_SLTCAP_HPC
	slotCapNoCompletion   = 1 << 18 // Linux: PCI_EXP_SLTCAP_NCCS
	slotCapNumberShift    = 19      // Linux: none

	slotCtlInterrupts     = 0x103f  // Linux: PCI_EXP_SLTCTL_ABPE | PCI_EXP_SLTCTL_PFDE | PCI_EXP_SLTCTL_MRLSCE | PCI_EXP_SLTCTL_PDCE | PCI_EXP_SLTCTL_CCIE | PCI_EXP_SLTCTL_HPIE | PCI_EXP_SLTCTL_DLLSCE
	slotCtlAttentionLight = 3 << 6  // Linux: PCI_EXP_SLTCTL_AIC
	slotCtlPowerLight     = 3 << 8  // Linux: PCI_EXP_SLTCTL_PIC
	slotCtlPowerOff       = 1 << 10 // Linux: PCI_EXP_SLTCTL_PWR_OFF

	slotStaButton     = 1 << 0 // Linux: PCI_EXP_SLTSTA_ABP
	slotStaPowerFault = 1 << 1 // Linux: PCI_EXP_SLTSTA_PFD
	slotStaLatchMoved = 1 << 2 // Linux: PCI_EXP_SLTSTA_MRLSC
	slotStaCardMoved  = 1 << 3 // Linux: PCI_EXP_SLTSTA_PDC
	slotStaCompleted  = 1 << 4 // Linux: PCI_EXP_SLTSTA_CC
	slotStaLatchOpen  = 1 << 5 // Linux: PCI_EXP_SLTSTA_MRLSS
	slotStaPresent    = 1 << 6 // Linux: PCI_EXP_SLTSTA_PDS
	slotStaLinkMoved  = 1 << 8 // Linux: PCI_EXP_SLTSTA_DLLSC

	slotEvents = slotStaButton | slotStaPowerFault | slotStaLatchMoved | slotStaCardMoved | slotStaLinkMoved
)

// light is the state of an indicator, as Slot Control encodes it.
type light uint16

const (
	lightOn light = 1 + iota
	lightBlinks
	lightOff
)

// Waits of a slot (sections 6.6.1, 6.7.1.8 and 6.7.3).
const (
	slotCommandTime = time.Second // the most that a write to Slot Control takes
	powerOffTime    = time.Second // until the card surely has no power
	linkUpTime      = time.Second // the most that a link takes to come up
	// presenceLag is how long Presence Detect may follow the link, on backplanes that report it through a slow bus.
	presenceLag = time.Second
)

// Slot is a hot-plug slot of a root port, or of a switch's downstream port.
type Slot struct {
	port    *Device
	way     []Bridge // from the host to the slot; the last one is port
	express uint32   // the port's capability
	caps    uint32   // Slot Capabilities
	floods  *floodWatch
	windows *sync.Mutex // shared by all slots of the machine; held while a port gets a window

	commanding oplock.Mutex // one write to Slot Control at a time; protects the two fields below
	located    bool
	faulty     bool

	// Only Run uses these.
	state   slotState
	card    *card         // nil unless the slot is running
	started time.Time     // when card was attached
	holdoff time.Duration // before a card that is still in the slot is started again
}

// Slots takes over the machine's hot-plug slots that are empty, or whose functions are all wanted. devices is the
// result of Scan, and none has a driver yet.
func Slots(m Machine, devices []*Device, wanted func(*Device) bool) (all []*Slot) {
	windows, ways := new(sync.Mutex), scan(m).ways
	for _, way := range ways {
		s := slotAt(m, way)
		if s == nil {
			continue
		}
		port := way[len(way)-1]
		hasBridge := slices.ContainsFunc(ways, func(other []Bridge) bool { return slices.Contains(other[:len(other)-1], port) })
		functions := slices.DeleteFunc(slices.Clone(devices), func(d *Device) bool { return !slices.Contains(d.Bridges, port) })
		if hasBridge || slices.ContainsFunc(functions, func(d *Device) bool { return !wanted(d) }) {
			continue
		}
		s.windows = windows
		if len(devices) > 0 {
			s.floods = devices[0].floods
		}
		s.takeEvents() // they date from before the scan
		if len(functions) > 0 {
			s.card = newCard(s, functions)
			s.state = slotRunning
		}
		all = append(all, s)
	}
	return all
}

// slotAt returns the hot-plug slot of the last bridge on a way, or nil.
func slotAt(m Machine, way []Bridge) *Slot {
	port := bridgeAt(m, way[len(way)-1].Address)
	caps, ok := port.slotCapabilities()
	if !ok || caps&slotCapHotPlug == 0 {
		return nil
	}
	return &Slot{port: port, way: way, express: port.Capability(CapExpress), caps: caps}
}

// slotCapabilities reads that register, if the bridge is a port with a slot.
func (d *Device) slotCapabilities() (uint32, bool) {
	kind, _ := d.expressType()
	c := d.Capability(CapExpress)
	if kind != typeRootPort && kind != typeDownstream || d.Config.Load16(c+expressFlags)&expressHasSlot == 0 {
		return 0, false
	}
	return d.Config.Load32(c + expressSlotCap), true
}

// String names the slot by the number on the chassis. If the firmware has set none, it names the port.
func (s *Slot) String() string {
	if number := s.caps >> slotCapNumberShift; number != 0 {
		return fmt.Sprintf("slot %d", number)
	}
	return fmt.Sprintf("slot at %v", s.port.Address)
}

// Place names the slot that a device is in, whether that has hot-plug or not. It is empty if the slot is unknown.
func (d *Device) Place() string {
	if s := d.Slot(); s != nil {
		return s.String()
	}
	if len(d.Bridges) == 0 {
		return ""
	}
	if caps, _ := d.port().slotCapabilities(); caps>>slotCapNumberShift != 0 {
		return fmt.Sprintf("slot %d", caps>>slotCapNumberShift)
	}
	return ""
}

// status reads Slot Status. A port that has gone, as with its switch, shows an empty slot without events.
func (s *Slot) status() uint16 {
	if v := s.port.Config.Load16(s.express + expressSlotSta); v != nobody {
		return v
	}
	return 0
}

// takeEvents returns the events that the slot has latched, and clears only those.
func (s *Slot) takeEvents() uint16 {
	events := s.status() & slotEvents
	if events != 0 {
		s.port.Config.Store16(s.express+expressSlotSta, events)
	}
	return events
}

func (s *Slot) reportsLink() bool {
	return s.port.Config.Load32(s.express+expressLinkCap)&linkCapReportsActive != 0
}

func (s *Slot) linkActive() bool {
	v := s.port.Config.Load16(s.express + expressLinkSta)
	return v != nobody && v&linkStaActive != 0
}

func (s *Slot) latchOpen() bool {
	return s.caps&slotCapLatch != 0 && s.status()&slotStaLatchOpen != 0
}

// occupied reports whether the slot has a card. Some slots have Presence Detect wired to 0, and a slot without power
// has no link, so either counts. A hypervisor that announces its devices through ACPI sets neither.
func (s *Slot) occupied() bool {
	return !s.latchOpen() && (s.status()&slotStaPresent != 0 || s.linkActive() || s.answers())
}

// first is the address of the card's function 0.
func (s *Slot) first() Address {
	return Address{Segment: s.port.Segment, Bus: s.way[len(s.way)-1].Behind}
}

func (s *Slot) answers() bool {
	return s.first().Bus != 0 && isID(s.port.m.Config(s.first()).Load32(regVendor))
}

// command changes bits of Slot Control, and waits until the slot has carried that out. The caller holds commanding.
//
// Some of Intel's ports never complete a command that changes neither power nor lights, so a timeout is no error.
func (s *Slot) command(mask, value uint16) {
	c, at := s.port.Config, s.express+expressSlotCtl
	before := c.Load16(at)
	if before == nobody || before&mask == value {
		return
	}
	if s.status()&slotStaCompleted != 0 {
		c.Store16(s.express+expressSlotSta, slotStaCompleted)
	}
	c.Store16(at, before&^mask|value)
	if s.caps&slotCapNoCompletion == 0 {
		poll(slotCommandTime, func() bool { return s.status()&slotStaCompleted != 0 })
	}
}

func (s *Slot) control(mask, value uint16) {
	s.commanding.Lock()
	defer s.commanding.Unlock()
	s.command(mask, value)
}

func (s *Slot) powerOn() {
	if s.caps&slotCapPower != 0 {
		s.control(slotCtlPowerOff, 0)
	}
	s.port.setExpress(expressLinkCtl, linkCtlDisable, 0)
}

// powerOff returns when the card has no power, if the slot can switch that. It drops the events that this causes.
func (s *Slot) powerOff() {
	if s.caps&slotCapPower != 0 {
		s.control(slotCtlPowerOff, slotCtlPowerOff)
		time.Sleep(powerOffTime)
		s.takeEvents()
	}
}

func (s *Slot) setPowerLight(l light) {
	if s.caps&slotCapPowerLight != 0 {
		s.control(slotCtlPowerLight, uint16(l)<<8)
	}
}

// setAttention changes what the attention indicator shows: it blinks to locate the slot, and is on for a fault.
func (s *Slot) setAttention(reason *bool, on bool) {
	s.commanding.Lock()
	defer s.commanding.Unlock()
	*reason = on
	l := lightOff
	switch {
	case s.located:
		l = lightBlinks
	case s.faulty:
		l = lightOn
	}
	if s.HasLight() {
		s.command(slotCtlAttentionLight, uint16(l)<<6)
	}
}

// HasLight reports whether Locate works.
func (s *Slot) HasLight() bool { return s.caps&slotCapAttentionLight != 0 }

// Locate lets the slot's attention indicator blink, or ends that. Any goroutine may call it.
func (s *Slot) Locate(on bool) error {
	switch {
	case !s.HasLight():
		return fmt.Errorf("%v: attention indicator: %w", s, ErrAbsent)
	case s.port.Gone():
		return fmt.Errorf("%v: its port: %w", s, ErrNoAnswer)
	}
	s.setAttention(&s.located, on)
	return nil
}

var errNoLink = errors.New("its link does not come up")

// awaitCard waits until a card that has just got power, or was just reset, accepts configuration requests. It drops
// the events that this causes, so any later event concerns the card that is found now.
func (s *Slot) awaitCard() error {
	if !s.reportsLink() {
		time.Sleep(linkUpTime)
	} else if !poll(linkUpTime, s.linkActive) && !s.answers() {
		return errNoLink
	}
	time.Sleep(resetTime)
	poll(presenceLag, func() bool { return s.status()&slotStaPresent != 0 })
	s.takeEvents()
	poll(readyTime, func() bool { return s.answers() || !s.occupied() || s.status()&slotEvents != 0 })
	if !s.answers() {
		return ErrNoAnswer
	}
	return nil
}

// resetCard sends a hot reset down the link.
func (s *Slot) resetCard() error {
	const hold = 2 * time.Millisecond
	c := s.port.Config
	control := c.Load16(regBridgeControl) &^ bridgeBusReset
	c.Store16(regBridgeControl, control|bridgeBusReset)
	time.Sleep(hold)
	c.Store16(regBridgeControl, control)
	return s.awaitCard()
}
