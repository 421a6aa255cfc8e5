package pci

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
)

// card is one stay of a card in a hot-plug slot. Its successor has the same addresses, so all register accesses of its
// functions end with that stay.
type card struct {
	slot      *Slot
	functions []*Device

	cutting sync.Once
	removed atomic.Bool // set only when the card can no longer reach memory
}

// newCard takes functions that no driver has yet.
func newCard(s *Slot, functions []*Device) *card {
	c := &card{slot: s, functions: functions}
	for _, d := range functions {
		d.card = c
		d.Config = cardRegisters{d.Config, c}
		d.floods = s.floods
	}
	return c
}

// cutOff ends the card's access to memory, and then its drivers' access to the card.
//
// A card that does not answer cannot be told to stop, but a port without Bus Master Enable refuses its requests.
func (c *card) cutOff() {
	c.cutting.Do(func() {
		port := c.slot.port
		port.Disable()
		port.Config.Load16(regCommand) // the answer cannot overtake writes that the port has already passed on
		c.removed.Store(true)
	})
}

// cardRegisters read as ones and drop writes once their card is removed.
type cardRegisters struct {
	below Registers
	card  *card
}

func (r cardRegisters) Load8(off uint32) uint8 {
	if r.card.removed.Load() {
		return ^uint8(0)
	}
	return r.below.Load8(off)
}

func (r cardRegisters) Load16(off uint32) uint16 {
	if r.card.removed.Load() {
		return ^uint16(0)
	}
	return r.below.Load16(off)
}

func (r cardRegisters) Load32(off uint32) uint32 {
	if r.card.removed.Load() {
		return ^uint32(0)
	}
	return r.below.Load32(off)
}

func (r cardRegisters) Load64(off uint32) uint64 {
	if r.card.removed.Load() {
		return ^uint64(0)
	}
	return r.below.Load64(off)
}

func (r cardRegisters) Store8(off uint32, v uint8) {
	if !r.card.removed.Load() {
		r.below.Store8(off, v)
	}
}

func (r cardRegisters) Store16(off uint32, v uint16) {
	if !r.card.removed.Load() {
		r.below.Store16(off, v)
	}
}

func (r cardRegisters) Store32(off uint32, v uint32) {
	if !r.card.removed.Load() {
		r.below.Store32(off, v)
	}
}

func (r cardRegisters) Store64(off uint32, v uint64) {
	if !r.card.removed.Load() {
		r.below.Store64(off, v)
	}
}

// Slot returns the hot-plug slot that the device is in, or nil if Ringo runs none for it.
func (d *Device) Slot() *Slot {
	if d.card == nil {
		return nil
	}
	return d.card.slot
}

// CutOff makes a device in a hot-plug slot Gone for good, with the other functions of its card. The slot then resets
// the card, and enumerates it anew. For any other device CutOff does nothing.
func (d *Device) CutOff() {
	if d.card != nil {
		d.card.cutOff()
	}
}

// Isolate takes the device's access to memory away. In a hot-plug slot that works even if the device does not answer.
func (d *Device) Isolate() {
	d.Disable()
	if d.Gone() {
		d.CutOff()
	}
}

func (d *Device) isCutOff() bool { return d.card != nil && d.card.removed.Load() }

// ErrNoAnswer says that a device cannot be revived yet.
var ErrNoAnswer = errors.New("it does not answer")

// Revive prepares a device for a new driver after its old one has given up. The device must have been reset, since it
// would otherwise resume the old driver's DMA. s is its state from before the old driver started.
func (d *Device) Revive(s *State) error {
	switch id := d.Config.Load32(regVendor); {
	case !isID(id):
		return fmt.Errorf("%v: %w", d, ErrNoAnswer)
	case id != s.header[regVendor/4]:
		return fmt.Errorf("%v: another device is in its place", d)
	case d.SRIOV != nil && d.SRIOV.Planned():
		return fmt.Errorf("%v: a reset would remove its virtual functions", d)
	case d.Forgot(s):
		d.Restore(s)
		return nil
	}
	return d.FLR(s)
}

// isID reports whether a function has answered with its IDs. The vendor 1 asks for a retry.
func isID(id uint32) bool { return uint16(id) != nobody && uint16(id) > 1 }
