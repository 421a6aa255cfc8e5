package e1000

import "time"

// igb is the family of the 82576, I350, I210 and I211. Their first four queues have their
// registers where the 82574L has its two.
var igb = family{
	mask: regEIMC, unmask: regEIMS, causes: func(_ *card, vector int) uint32 { return 1 << vector },
	mrqc: mrqcRSS | mrqcTCP6,
	data: advData, tse: advTSE, payload: advPAYLEN, context: headers, segments: advancedSegments,
	quiet:  (*card).quietIGB,
	settle: (*card).settleIGB,
	enable: func(c *card, r *ring) { c.turn(r, true) },
}

// quietIGB ends the use of memory: a reset in the middle could leave the bus waiting.
func (c *card) quietIGB() {
	r := c.regs
	r.Store32(regEIMC, ^uint32(0))
	r.Store32(regCTRLEXT, r.Load32(regCTRLEXT)&^ctrlExtDRVLOAD)
	r.Store32(regCTRL, r.Load32(regCTRL)|ctrlGIOMasterDisable)
	c.await(regSTATUS, statusGIOMasterEnable, 0)
}

func (c *card) settleIGB() {
	r := c.regs
	r.Store32(regCTRLEXT, r.Load32(regCTRLEXT)|ctrlExtDRVLOAD)
	r.Store32(regGPIE, gpieNSICR|gpieMultipleMSIX|gpiePBA) // changes what the others mean
	r.Store32(regIVARMISC, (ivarValid|uint32(c.vectors-1))<<8)
	r.Store32(regEIAC, 1<<c.vectors-1)
	for i := range uint32(c.vectors) {
		r.Store32(regEITR0+4*i, eitr)
	}
	r.Store32(regIMS, icrLSC)
	r.Store32(regRLPML, maxFrame)
	srrctl := uint32(srrctlOneBuffer | bufferSize>>10)
	if len(c.in) > 1 {
		srrctl |= srrctlDrop
	}
	for i, in := range c.in {
		c.assign(uint32(i))
		c.turn(&in.ring, false) // a reset leaves the first queue on
		c.turn(&c.out[i].ring, false)
		r.Store32(in.register(regSRRCTL), srrctl)
	}
	c.connect()
}

// assign gives a receive queue the vector with its number. An 82576 has a register of IVAR for
// each of its first queues, the others have one for two.
func (c *card) assign(queue uint32) {
	at, shift := regIVAR0+4*(queue/2), 16*(queue%2)
	if is82576(c.device) {
		at, shift = regIVAR0+4*queue, 0
	}
	c.regs.Store32(at, c.regs.Load32(at)&^(0xFF<<shift)|(ivarValid|queue)<<shift)
}

// turn has a queue on or off.
func (c *card) turn(r *ring, on bool) {
	at, bit := r.register(regRXDCTL), uint32(0)
	if on {
		bit = dctlENABLE
	}
	c.regs.Store32(at, c.regs.Load32(at)&^dctlENABLE|bit)
	c.await(at, dctlENABLE, bit)
}

// await gives the card up to 100 ms until the bits of a register under mask are want.
func (c *card) await(register, mask, want uint32) {
	for range 1000 {
		if c.regs.Load32(register)&mask == want {
			return
		}
		time.Sleep(100 * time.Microsecond)
	}
}
