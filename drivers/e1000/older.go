package e1000

// older is the family of the 82540EM, the 82545EM and the 82574L.
var older = family{
	mask: regIMC, unmask: regIMS, causes: (*card).causesOlder,
	mrqc: mrqcRSS574 | mrqcTCP6of574, retaShift: 7,
	data: txData, tse: txTSE, context: sums, segments: segments,
	quiet:  (*card).quietOlder,
	settle: (*card).settleOlder,
	enable: func(*card, *ring) {},
}

func (c *card) causesOlder(vector int) uint32 {
	switch {
	case c.sharesVector():
		return icrLSC | icrRXO | icrRXT0 | icrRXQ0 | icrOther
	case vector == c.vectors-1:
		return icrLSC | icrOther
	}
	return icrRXQ0 << vector
}

// quietOlder makes room for two jumbo frames in an 82540EM's transmit FIFO, which takes
// effect with the reset.
func (c *card) quietOlder() {
	if !is82574(c.device) {
		c.regs.Store32(regPBA, pbaJumbo)
	}
}

func (c *card) settleOlder() {
	if is82574(c.device) {
		c.settle82574()
	}
	c.regs.Store32(regITR, itr)
	c.regs.Store32(regTIPG, tipg)
}

func (c *card) settle82574() {
	r := c.regs
	c.device.DisableASPM() // errata: in L0s and L1 it drops frames or hangs
	r.Store32(regRFCTL, r.Load32(regRFCTL)|rfctlEXSTEN)
	ivar := (ivarValid574 | uint32(c.vectors-1)) << ivarOther574
	for i, out := range c.out {
		ivar |= (ivarValid574 | uint32(i)) << (4 * i)
		r.Store32(out.register(regRXDCTL), r.Load32(out.register(regRXDCTL))|txdctlCount)
		tarc := regTARC + uint32(i)*queueStride
		r.Store32(tarc, r.Load32(tarc)|tarcENABLE)
	}
	r.Store32(regIVAR, ivar)
	if c.sharesVector() {
		return
	}
	r.Store32(regCTRLEXT, r.Load32(regCTRLEXT)|ctrlExtPBA)
	r.Store32(regEIAC574, icrRXQ0|icrRXQ1)
	for i := range uint32(c.vectors) {
		r.Store32(regEITR574+4*i, itr)
	}
}
