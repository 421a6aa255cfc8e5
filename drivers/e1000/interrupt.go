package e1000

import "ringo/drivers/pci"

// vector is an interrupt. With MSI-X each receive queue has one and the link has the last;
// else there is one for a single queue and the link.
type vector struct {
	card   *card
	irq    pci.Interrupt
	causes uint32 // its bits in the family's mask registers
}

// sharesVector reports whether the card has one interrupt for everything.
func (c *card) sharesVector() bool { return c.vectors == 1 }

// listen lets interrupts come again. Causes that came meanwhile interrupt at once.
func (v *vector) listen() { v.card.regs.Store32(v.card.unmask, v.causes) }

// Attend implements nicio.Receiver. A queue's own vector does not read ICR: that would take
// away the causes of the others.
func (v *vector) Attend(f func(link bool) bool) {
	c, quiet := v.card, false
	pci.Attend(v.irq, func() bool {
		link := false
		if !quiet {
			c.regs.Store32(c.mask, v.causes)
			link = c.sharesVector() && c.regs.Load32(regICR)&icrLSC != 0
		}
		if quiet = f(link); !quiet {
			v.listen()
		}
		return quiet
	})
}

// AttendLink implements nicio.Hardware.
func (c *card) AttendLink(f func()) {
	if c.sharesVector() {
		return
	}
	pci.Attend(c.link.irq, func() bool {
		c.regs.Store32(regICR, ^uint32(icrRXQ0|icrRXQ1)) // a 1 clears a cause
		f()
		return false
	})
}
