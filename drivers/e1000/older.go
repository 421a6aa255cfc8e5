package e1000

// older is the family of the 82540EM and the 82574L.
var older = family{
	mask: regIMC, unmask: regIMS, causes: causes,
	received: rxDD, reception: reception,
	data: txData, length: 1, context: sums,
	quiet:  func(*card) {},
	settle: (*card).settleOlder,
	enable: func(*card, uint32) {},
}

func (c *card) settleOlder() {
	r := c.regs
	if c.device.Product == product82574L {
		c.device.DisableASPM() // errata: in L0s and L1 it drops frames or hangs
		r.Store32(regIVAR, ivarAllByFirst)
		r.Store32(regTXDCTL, r.Load32(regTXDCTL)|txdctlCount)
	}
	r.Store32(regITR, itr)
	r.Store32(regTIPG, tipg)
}
