package nucleus

import (
	"ringo/nucleus/reg"
	"ringo/x86"
)

// Machine checks (SDM volume 3B, chapter "Machine-Check Architecture"; APM volume
// 2, chapter 9 "Machine Check Architecture"): what the error banks say is judged by
// whom it hits. Only a processor whose own state is lost stops the machine.

// Bits of a bank's STATUS. A bit that differs between Intel and AMD has the vendor's name.
const (
	mcValid     = 1 << 63 // Linux: MCI_STATUS_VAL
	mcOverflow  = 1 << 62 // Linux: MCI_STATUS_OVER
	mcUncorrect = 1 << 61 // Linux: MCI_STATUS_UC
	mcEnabled   = 1 << 60 // Linux: MCI_STATUS_EN
	mcHasMisc   = 1 << 59 // Linux: MCI_STATUS_MISCV
	mcHasAddr   = 1 << 58 // Linux: MCI_STATUS_ADDRV
	mcCorrupt   = 1 << 57 // the processor's context; Linux: MCI_STATUS_PCC
	intelSignal = 1 << 56 // S: signalled by a machine check; Linux: MCI_STATUS_S
	intelAction = 1 << 55 // AR: the program that was interrupted has to act; Linux: MCI_STATUS_AR
	amdDeferred = 1 << 44 // Linux: MCI_STATUS_DEFERRED
)

// Bits of MCG_STATUS and MCG_CAP.
const (
	mcgRestart    = 1 << 0  // RIPV: the interrupted program can go on; Linux: MCG_STATUS_RIPV
	mcgThisOne    = 1 << 1  // EIPV: its instruction has to do with the error; Linux: MCG_STATUS_EIPV
	mcgInProgress = 1 << 2  // Linux: MCG_STATUS_MCIP
	mcgLocal      = 1 << 27 // of MCG_CAP: LMCE_P; Linux: MCG_LMCE_P
	mcgRecovery   = 1 << 24 // of MCG_CAP: SER_P; Linux: MCG_SER_P

	mcgLocalOn         = 1 << 0  // of MCG_EXT_CTL; Linux: MCG_EXT_CTL_LMCE_EN
	featureControlLMCE = 1 << 20 // of IA32_FEATURE_CONTROL; Linux: FEAT_CTL_LMCE_ENABLED
)

// The registers of a bank: CTL, STATUS, ADDR, MISC. AMD's scalable architecture has room for any number of banks; the
// ordinary registers end where VMX's capabilities begin.
const (
	mcBank0     = 0x400      // Linux: MSR_IA32_MC0_CTL
	mcScalable0 = 0xc0002000 // Linux: MSR_AMD64_SMCA_MC0_CTL
	mcMostBanks = 32
)

const (
	mcCTL = iota
	mcSTATUS
	mcADDR
	mcMISC
	// Only a scalable bank has these.
	mcCONFIG
	mcIPID
	mcDESTAT = 8 // a deferred error that STATUS has no room for, or is not to have
	mcDEADDR = 9
)

// mcFeatures are the features of the processors' machine-check architecture.
type mcFeatures struct {
	banks    uint32 // 0: there is none
	amd      bool
	scalable bool
	recovery bool // errors say who has to act
	overflow bool // AMD: so do those that hide others
}

// machineChecks is the state of each CPU: on some machines they have not all the same banks.
var machineChecks [MaxCPUs]mcFeatures

// firmwareBanks are the banks whose corrected errors the firmware handles and reports.
var firmwareBanks [256]bool

// The registers are reached by these alone; tests have a model of them.
var (
	bankRead  = reg.ReadMSR
	bankWrite = reg.WriteMSR
)

// mcHit classifies a machine check by the context that it affects.
type mcHit uint32

const (
	hitNobody  mcHit = iota // it is corrected, or another processor's
	hitMemory               // a frame is bad, but nobody has used it
	hitProgram              // who was interrupted has used bad data
	hitMachine              // the processor's own state is lost
)

// reg is the number of register r of bank i.
func (f *mcFeatures) reg(i, r uint32) uint32 {
	if f.scalable {
		return mcScalable0 + 16*i + r
	}
	return mcBank0 + 4*i + r
}

// judge classifies an error by the bank's STATUS and, while a machine check is being handled,
// MCG_STATUS.
func (f *mcFeatures) judge(s, global uint64) mcHit {
	switch {
	case s&mcValid == 0:
		return hitNobody
	case !f.amd && global&mcgInProgress != 0 && s&mcEnabled == 0:
		return hitNobody // it raises no machine check: this one is about something else
	case s&mcUncorrect == 0:
		if f.amd && s&amdDeferred != 0 {
			return hitMemory
		}
		return hitNobody
	case s&mcCorrupt != 0:
		return hitMachine
	case f.amd:
		if !f.recovery || s&mcOverflow != 0 && !f.overflow {
			return hitMachine
		}
		return hitProgram
	case !f.recovery:
		if global&mcgRestart == 0 {
			return hitMachine
		}
		return hitProgram
	case s&intelAction == 0:
		return hitMemory // a patrol has found it
	case s&mcOverflow != 0:
		return hitMachine // it hides another one, of which nothing is known
	case global&mcgThisOne == 0 && global&mcgRestart != 0:
		return hitNobody // the other thread of this core has done it
	}
	return hitProgram
}

// frame returns the address of the affected memory, or 0 if the bank has none. id is the IPID of a
// scalable bank, whose address is a physical one only where a core has used bad data.
func (f *mcFeatures) frame(s, addr, misc, id uint64) phys {
	const core, loadStore, fetch, second = 0xb0, 0, 1, 2
	if s&mcHasAddr == 0 {
		return 0
	}
	switch {
	case f.scalable:
		kind := id >> 48 & 0xf // the upper digits are later versions of the same
		if id>>32&0xfff != core || kind != loadStore && kind != fetch && kind != second {
			return 0
		}
		addr &= 1<<56 - 1
	case !f.amd:
		const physical = 2
		if s&mcHasMisc == 0 || misc>>6&7 != physical || misc&63 > pageShift {
			return 0
		}
	}
	return phys(addr) &^ (pageSize - 1)
}

// readBanks reads, reports and clears every bank, retires bad frames, and returns the class of the worst
// error. A look without a machine check leaves what one is about to be raised for, and the firmware's
// banks.
func (f *mcFeatures) readBanks(global uint64) (worst mcHit) {
	for i := uint32(0); i < f.banks; i++ {
		if global&mcgInProgress == 0 && firmwareBanks[i&0xff] {
			continue
		}
		worst = max(worst, f.readBank(i, mcSTATUS, mcADDR, global))
		if f.scalable {
			worst = max(worst, f.readBank(i, mcDESTAT, mcDEADDR, global))
		}
	}
	return worst
}

// readBank looks at one of the places where bank i has an error.
func (f *mcFeatures) readBank(i, status, address uint32, global uint64) mcHit {
	s := bankRead(f.reg(i, status))
	if s&mcValid == 0 || global&mcgInProgress == 0 && f.signals(s) {
		return hitNobody
	}
	if status == mcDESTAT {
		s = s&^mcUncorrect | amdDeferred
	}
	hit := f.judge(s, global)
	if hit == hitNobody && s&mcUncorrect != 0 {
		return hitNobody // whom it hits reads it
	}
	var addr, misc, id uint64
	if s&mcHasAddr != 0 {
		addr = bankRead(f.reg(i, address))
	}
	if s&mcHasMisc != 0 && status == mcSTATUS {
		misc = bankRead(f.reg(i, mcMISC))
	}
	if f.scalable {
		id = bankRead(f.reg(i, mcIPID))
	}
	e := &HardwareError{CPU: thisCPU().number, Bank: i, Status: s, Frame: f.frame(s, addr, misc, id), hit: hit}
	if hit >= hitMemory && e.Frame != 0 {
		retire(e.Frame)
	}
	noteError(e)
	if hit != hitNobody {
		e.print()
	}
	if hit != hitMachine || global&mcgInProgress == 0 { // the firmware reads that one after the reset
		bankWrite(f.reg(i, status), 0)
	}
	return hit
}

// signals reports whether the processor raises a machine check for an error.
func (f *mcFeatures) signals(s uint64) bool {
	switch {
	case f.amd:
		return s&mcUncorrect != 0
	case f.recovery:
		return s&(mcUncorrect|mcEnabled|intelSignal) == mcUncorrect|mcEnabled|intelSignal
	}
	return s&(mcUncorrect|mcEnabled) == mcUncorrect|mcEnabled
}

// MachineCheck serves a machine check, and reports whether whoever was interrupted has
// used bad data or cannot go on. If the processor has lost its state it does not
// return. Nucleus code only: a backend calls it when one has ended a guest's stay.
func MachineCheck() (hit bool) {
	if machineChecks[0].banks == 0 { // no CPU has any
		return true
	}
	f := &machineChecks[thisCPU().number]
	global := bankRead(x86.MSRMCGStatus)
	worst := f.readBanks(global)
	if worst == hitMachine || worst < hitProgram && global&(mcgRestart|mcgThisOne) == 0 {
		fatal("a machine check: the processor has lost its state, or does not say what is left of it; the log of the machine's management controller names the part that has failed")
	}
	bankWrite(x86.MSRMCGStatus, 0)
	return worst == hitProgram || global&mcgRestart == 0
}

// PollErrors looks for errors of the calling CPU for which there is no machine
// check, such as those that were corrected. Nucleus code only.
func PollErrors() { machineChecks[thisCPU().number].readBanks(0) }
