package e1000e

// vectors is the size of the MSI-X table.
const vectors = 5

// Interrupt causes (section 7.4 "Interrupts").
const (
	causeTXDW   = 1 << 0
	causeTXQE   = 1 << 1
	causeLSC    = 1 << 2
	causeRXDMT0 = 1 << 4
	causeRXO    = 1 << 6
	causeRXT0   = 1 << 7
	causeMDAC   = 1 << 9
	// Only these five have MSI-X vectors, which IVAR gives them in this order.
	causeRxQ0  = 1 << 20
	causeRxQ1  = 1 << 21
	causeTxQ0  = 1 << 22
	causeTxQ1  = 1 << 23
	causeOther = 1 << 24

	queueCauses = causeRxQ0 | causeRxQ1 | causeTxQ0 | causeTxQ1
	otherCauses = causeLSC | causeRXO | causeMDAC | 7<<16 // which causeOther stands for
	allCauses   = causeOther<<1 - 1                       // with reserved ones: Linux tests MSI by bit 3
	asserted    = 1 << 31

	ivarValid          = 8
	ivarEveryWriteBack = 1 << 31
)

// The methods of this file are called with mu held.

func (n *NIC) pending() uint32 { return n.regs[regICR] & n.regs[regIMS] }

func (n *NIC) raise(causes uint32) {
	if causes&otherCauses != 0 && n.function.MSIX() {
		causes |= causeOther
	}
	n.setInterrupts(n.regs[regICR]|causes, n.regs[regIMS])
}

// queueCause is how a queue reports its work: by its own cause with MSI-X, else by the shared one.
func (n *NIC) queueCause(own, shared uint32) uint32 {
	if n.function.MSIX() {
		return own
	}
	return shared
}

// setInterrupts changes ICR and IMS, and signals the causes that become pending by that.
func (n *NIC) setInterrupts(causes, mask uint32) {
	before := n.pending()
	n.regs[regICR], n.regs[regIMS] = causes&allCauses, mask&allCauses
	switch fresh := n.pending() &^ before; {
	case fresh == 0:
	case n.function.MSIX():
		n.signalVectors(fresh)
	default:
		n.function.SignalMSI()
	}
	n.intx.Set(n.pending() != 0)
}

func (n *NIC) signalVectors(causes uint32) {
	r := &n.regs
	for cause, ivar := uint32(causeRxQ0), r[regIVAR]; cause <= causeOther; cause, ivar = cause<<1, ivar>>4 {
		if causes&cause == 0 || ivar&ivarValid == 0 {
			continue
		}
		r[regICR] &^= cause & r[regEIAC]
		if r[regCTRLEXT]&extEIAME != 0 {
			r[regIMS] &^= cause & r[regIAM]
		}
		n.function.Signal(int(ivar & 7))
	}
}

// acknowledged is the mask after an access to ICR.
func (n *NIC) acknowledged() uint32 {
	if n.pending() != 0 && n.regs[regCTRLEXT]&extIAME != 0 {
		return n.regs[regIMS] &^ n.regs[regIAM]
	}
	return n.regs[regIMS]
}

// readCauses reads ICR, which clears it.
func (n *NIC) readCauses() uint32 {
	r := &n.regs
	v := r[regICR]
	if n.pending() != 0 {
		v |= asserted
	} else if r[regIMS] != 0 && r[regCTRLEXT]&extIAME != 0 {
		return v // the interrupt was another device's
	}
	// The handler of causeOther must not take the interrupt of a masked queue away.
	kept := n.queueCause(queueCauses&r[regEIAC], 0)
	n.setInterrupts(v&kept, n.acknowledged())
	return v
}

// clearCauses writes ICR.
func (n *NIC) clearCauses(causes uint32) {
	if causes&causeOther != 0 {
		causes |= otherCauses // Windows relies on it
	}
	n.setInterrupts(n.regs[regICR]&^causes, n.acknowledged())
	if n.pending() != 0 && !n.function.MSIX() {
		n.function.SignalMSI() // no edge would come for those that are left
	}
}
