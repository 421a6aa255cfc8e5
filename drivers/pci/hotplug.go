package pci

import (
	"context"
	"errors"
	"time"

	"ringo/internal/wait"
)

const (
	// slotPoll is the time between two looks at a slot. The slot latches its events, so none is missed. Interrupts are
	// not used: the firmware routes them to the system only after a call of _OSC, which is AML.
	slotPoll = 500 * time.Millisecond
	// buttonTime is how long a second press of the attention button cancels the first.
	buttonTime = 5 * time.Second
	buttonPoll = 100 * time.Millisecond
	// A card that stays in its slot and fails again within steadyTime waits twice as long as before, up to maxHoldoff.
	steadyTime = 10 * time.Minute
	maxHoldoff = 5 * time.Minute
)

type slotState uint8

const (
	slotEmpty    slotState = iota // a card is started as soon as one is seen
	slotRunning                   // the SlotUser has the card
	slotFailed                    // the card has power, and could not be started
	slotReleased                  // the card was switched off, by the button or for a power fault
)

// Departure is the reason why a card's drivers stop.
type Departure string

// The reasons.
const (
	Released   Departure = "the slot's button was pressed" // the card still works, and can write its cache
	Pulled     Departure = "it was pulled out"
	LinkLost   Departure = "it has lost its link, or does not answer"
	PowerFault Departure = "its slot has a power fault"
)

// SlotUser runs the drivers of the cards in slots. Each slot calls it from a goroutine of its own.
type SlotUser interface {
	// Owns reports whether the functions are still the user's. If they are not, as when a VM has got one, the slot is
	// left alone from then on: a VM resets its card's link, and would reach a successor's registers.
	Owns(functions []*Device) bool
	// Attach starts the drivers of a new card. Detach follows it, also after an error.
	Attach(s *Slot, functions []*Device) error
	// Detach returns when the drivers have stopped, and have freed all that they had. Unless the card is Released, the
	// functions are Gone already. It reports false if the functions have just ceased to be the user's.
	Detach(s *Slot, functions []*Device, why Departure) bool
	// Infof and Warnf take what the operator should know.
	Infof(format string, args ...any)
	Warnf(format string, args ...any)
}

// errNotOwned ends the service of a slot.
var errNotOwned = errors.New("the card has another user")

// Run serves the slot until ctx ends, or until its card has got another user.
func (s *Slot) Run(ctx context.Context, u SlotUser) {
	s.control(slotCtlInterrupts, 0)
	s.maskRemovalErrors()
	for wait.Sleep(ctx, slotPoll) {
		if err := s.step(ctx, u); err != nil {
			u.Infof("%v: hot-plug is off until the node restarts, since its card was given to a VM or has virtual functions", s)
			return
		}
	}
}

// step acts on what has happened at the slot since the last step.
func (s *Slot) step(ctx context.Context, u SlotUser) error {
	if s.card != nil && !u.Owns(s.card.functions) {
		return errNotOwned
	}
	events := s.takeEvents()
	moved := events&(slotStaCardMoved|slotStaLinkMoved|slotStaLatchMoved) != 0
	pressed := events&slotStaButton != 0
	switch {
	case events&slotStaPowerFault != 0 && s.state != slotReleased:
		u.Warnf("%v has a power fault, and is switched off", s)
		s.setAttention(&s.faulty, true)
		return s.release(u, PowerFault)
	case s.state == slotRunning && (moved || s.card.functions[0].Gone()):
		// Even if the slot is occupied again, the card has lost power, and may be another one.
		return s.lose(ctx, u, events)
	case s.state == slotEmpty && s.occupied():
		return s.start(u)
	case moved:
		s.vacate()
	case pressed:
		return s.serveButton(ctx, u)
	}
	return nil
}

// vacate makes the slot ready for a card. If there is one already, the next step starts it.
func (s *Slot) vacate() {
	s.state = slotEmpty
	s.releaseContainment()
	if !s.occupied() {
		s.setAttention(&s.faulty, false)
		s.setPowerLight(lightOff)
	}
}

// serveButton switches the slot off or on, unless the button is pressed again or something else happens first.
func (s *Slot) serveButton(ctx context.Context, u SlotUser) error {
	isOn := s.state == slotRunning || s.state == slotFailed
	before, next := lightOff, "on"
	if isOn {
		before, next = lightOn, "off"
	}
	u.Infof("%v: its button was pressed; it is switched %s in %v, unless the button is pressed again", s, next, buttonTime)
	s.setPowerLight(lightBlinks)
	for end := time.Now().Add(buttonTime); time.Now().Before(end); {
		if !wait.Sleep(ctx, buttonPoll) {
			return nil
		}
		events := s.status() & slotEvents
		if events == slotStaButton {
			s.port.Config.Store16(s.express+expressSlotSta, slotStaButton)
			u.Infof("%v: its button was pressed again, so nothing changes", s)
		}
		if events != 0 {
			s.setPowerLight(before)
			return nil
		}
	}
	if !isOn {
		return s.start(u)
	}
	if err := s.release(u, Released); err != nil {
		s.setPowerLight(before)
		return err
	}
	u.Infof("%v is switched off, and its card can be pulled", s)
	return nil
}

// release switches the slot off. It stays off until its card is changed, or its button is pressed.
func (s *Slot) release(u SlotUser, why Departure) error {
	if err := s.detach(u, why); err != nil {
		return err
	}
	s.powerOff()
	s.setPowerLight(lightOff)
	s.state = slotReleased
	return nil
}

// lose follows the loss of a running card.
func (s *Slot) lose(ctx context.Context, u SlotUser, events uint16) error {
	why := LinkLost
	if events&(slotStaCardMoved|slotStaLatchMoved) != 0 || !s.occupied() {
		why = Pulled
	}
	if err := s.detach(u, why); err != nil {
		return err
	}
	s.powerOff() // which also revives a card whose firmware hangs
	if why == Pulled || time.Since(s.started) >= steadyTime {
		s.holdoff = 0
	} else {
		s.holdoff = min(max(2*s.holdoff, time.Second), maxHoldoff)
	}
	for end := time.Now().Add(s.holdoff); time.Now().Before(end) && s.status()&slotStaCardMoved == 0 && wait.Sleep(ctx, slotPoll); {
	}
	s.vacate()
	return nil
}

// detach stops the drivers of the slot's card, if it has one.
func (s *Slot) detach(u SlotUser, why Departure) error {
	c := s.card
	if c == nil {
		return nil
	}
	if why != Released {
		c.cutOff()
	}
	if !u.Detach(s, c.functions, why) {
		return errNotOwned
	}
	c.cutOff()
	for _, d := range c.functions {
		d.CloseInterrupts()
		d.unwatchFloods()
	}
	s.card = nil
	return nil
}

// start powers the card, enumerates it and attaches its drivers.
func (s *Slot) start(u SlotUser) error {
	s.setPowerLight(lightBlinks)
	functions, err := s.enumerate()
	if err == nil {
		s.card = newCard(s, functions)
		err = u.Attach(s, functions)
	}
	if err != nil {
		u.Warnf("%v: its card cannot be used: %v", s, err)
		s.state = slotFailed
	} else {
		s.state = slotRunning
		s.started = time.Now()
	}
	s.setAttention(&s.faulty, err != nil)
	s.setPowerLight(lightOn) // also after an error: the link of a slow card may still come up
	if err != nil {
		return s.detach(u, LinkLost)
	}
	return nil
}

// enumerate returns the functions of the slot's card, reset and configured.
func (s *Slot) enumerate() ([]*Device, error) {
	switch bus := s.first().Bus; {
	case s.latchOpen():
		return nil, errors.New("the slot's latch is open")
	case bus == 0 || s.port.Config.Load8(regSecondary) != bus:
		return nil, errors.New("the slot has no bus number from the firmware; " + slotAdvice)
	}
	s.releaseContainment()
	s.powerOn()
	if err := s.awaitCard(); err != nil {
		return nil, err
	}
	// A card that has kept its power and its link may still have the commands of its last driver.
	if s.port.m.Config(s.first()).Load16(regCommand)&(commandMemory|commandMaster) != 0 {
		if err := s.resetCard(); err != nil {
			return nil, err
		}
	}
	s.port.setExpress(expressDevCtl2, ariForwarding, 0)
	found := newScanner(s.port.m)
	found.seen[busKey(s.first().Segment, s.first().Bus)] = true
	found.device(s.first(), s.way)
	switch {
	case len(found.ways) > 0:
		return nil, errors.New("it has a PCI bridge, which only the firmware can set up; restart the node")
	case len(found.list) == 0:
		return nil, ErrNoAnswer
	}
	return found.list, s.configure(found.list)
}
