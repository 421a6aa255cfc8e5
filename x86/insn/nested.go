package insn

// This file serves the guest of a hypervisor that is itself a guest.

import "ringo/x86"

// Stage2 maps the physical addresses of an inner guest to the addresses that Phys and Machine take.
type Stage2 interface {
	// Translate takes AccessWrite and AccessFetch. linear is the address that is being translated, and table says
	// that the access is to a page table on its way.
	Translate(linear, gpa uint64, access Access, table bool) (uint64, error)
}

// nestedTables are page tables behind a Stage2.
type nestedTables struct {
	mem    Phys
	stage2 Stage2
	linear uint64
	err    error // of the last translation
}

func (t *nestedTables) Load64(gpa uint64) (uint64, bool) {
	if gpa, t.err = t.stage2.Translate(t.linear, gpa, 0, true); t.err != nil {
		return 0, false
	}
	return t.mem.Load64(gpa)
}

func (t *nestedTables) CompareAndSwap64(gpa, old, new uint64) (swapped, ok bool) {
	if gpa, t.err = t.stage2.Translate(t.linear, gpa, AccessWrite, true); t.err != nil {
		return false, false
	}
	return t.mem.CompareAndSwap64(gpa, old, new)
}

// nestedWalk translates an inner guest's address through its page tables and then through Stage2.
func (p *PagingState) nestedWalk(mem Phys, gva uint64, access Access) (Translation, error) {
	stage2 := p.Stage2
	p.Stage2, p.tables = nil, nestedTables{mem: mem, stage2: stage2, linear: gva}
	t, err := Walk(&p.tables, p, gva, access)
	p.Stage2 = stage2
	switch {
	case p.tables.err != nil:
		return Translation{}, p.tables.err
	case err != nil:
		return Translation{}, err
	}
	t.PageSize = x86.PageSize4K
	t.GPA, err = stage2.Translate(gva, t.GPA, access&(AccessWrite|AccessFetch), false)
	return t, err
}

// Intercept is the control by which a hypervisor can intercept an instruction. The zero value is none.
type Intercept struct {
	Kind   InterceptKind
	Number uint8 // of a control register, or the size of a port
	Write  bool
}

// InterceptKind is a class of such controls.
type InterceptKind uint8

const (
	InterceptNone InterceptKind = iota
	InterceptCR
	InterceptStringPort
	InterceptInert // the owner skips the instruction or raises an exception
	InterceptOther
)

// Intercept classifies an instruction that Step can execute.
func (in *Inst) Intercept() Intercept {
	switch in.act {
	case actReadCR:
		return Intercept{InterceptCR, in.Args[1].Reg, false}
	case actWriteCR:
		return Intercept{InterceptCR, in.Args[0].Reg, true}
	case actSMSW, actCLTS, actLMSW:
		return Intercept{InterceptCR, 0, in.act != actSMSW}
	case actString:
		if op := in.Opcode &^ 1; op == stringINS || op == stringOUTS {
			return Intercept{InterceptStringPort, in.Args[0].Size, op == stringOUTS}
		}
	case actOwner, actOwnerPrivileged:
		if in.Op != HLT && in.Op != INVLPG && in.Op != RDTSC {
			return Intercept{Kind: InterceptInert}
		}
		fallthrough
	case actPort, actReadDR, actWriteDR, actLTR, actLLDT, actSTR, actSLDT:
		return Intercept{Kind: InterceptOther}
	}
	return Intercept{}
}
