package insn

import (
	"errors"

	"ringo/x86"
)

// TaskSwitch is a hardware task switch that the processor has begun and left to its hypervisor,
// after it has checked the gate and the privilege (SDM volume 3A, section 9.3 "Task Switching").
type TaskSwitch struct {
	Selector uint16 // of the new task's TSS
	// Jump and Return say that it is by JMP or by IRET. All others nest the new task.
	Jump, Return bool
	// Event says that an exception or an interrupt causes it, and not the instruction at RIP.
	Event     bool
	HasError  bool
	ErrorCode uint32
}

// tssFormat is the layout of a TSS. IP, flags, general registers, selectors and the LDT's
// selector follow each other from ip on, each in a field of width bytes.
type tssFormat struct {
	ip           uint64
	width        uint8
	segments     int
	minimumLimit uint32
}

var tss16, tss32 = tssFormat{0x0E, 2, 4, 0x2B}, tssFormat{0x20, 4, 6, 0x67}

// Fields from ip on, and offsets in a TSS of 32 bits.
const (
	taskFlags     = 1
	taskRegisters = 2
	taskSelectors = taskRegisters + 8
	tssCR3        = 0x1C
	tssTrap       = 0x64
)

const typeBusy = x86.TypeTSSBusy &^ x86.TypeTSS

func formatOf(g *x86.Segment) tssFormat {
	if g.Type()&^typeBusy == x86.TypeTSS16 {
		return tss16
	}
	return tss32
}

// task is what is read of the new TSS.
type task struct {
	tr        x86.Segment
	format    tssFormat
	fields    [taskSelectors + 7]uint64
	cr3, trap uint64
}

// SwitchTask carries a switch out; s is as for Step. Result.Segments says that the new task is the
// current one, also with a fault, which then is that task's. SingleStep is its trap flag.
func (e *Emulator) SwitchTask(m Machine, s *x86.State, t TaskSwitch) (Result, error) {
	e.m, e.Known.Valid = m, false
	e.begin(m, s)
	next, err := e.leaveTask(&t)
	if err != nil {
		return e.failed(err)
	}
	r := Result{SingleStep: next.trap&1 != 0}
	if err = e.enterTask(&t, next); err != nil {
		r, err = e.failed(err)
	}
	r.Segments = true
	return r, err
}

// leaveTask does all that a fault undoes by a restart, and then commits the switch in memory.
func (e *Emulator) leaveTask(t *TaskSwitch) (*task, error) {
	s := e.s
	ip := s.RIP
	if !t.Event {
		if err := e.decode(nil); err != nil && (!errors.Is(err, ErrUnsupported) || e.in == nil) {
			return nil, err
		}
		ip = e.nextIP()
	}
	next, err := e.readTask(t)
	if err != nil {
		return nil, err
	}
	old := &s.Seg[x86.TR]
	if err := e.saveTask(t, old, ip); err != nil {
		return nil, err
	}
	if t.Jump || t.Return {
		err = e.setBusy(old.Selector, false)
	} else {
		err = e.writeSystem(next.tr.Base, 2, uint64(old.Selector))
	}
	if err == nil {
		err = e.setBusy(t.Selector, true)
	}
	return next, err
}

func (e *Emulator) readTask(t *TaskSwitch) (*task, error) {
	d, _, err := e.descriptor(t.Selector &^ x86.SelectorTI)
	if err != nil {
		return nil, err
	}
	n := &task{tr: x86.ParseDescriptor(t.Selector, d)}
	n.format = formatOf(&n.tr)
	kind, refusal := n.tr.Type()&^typeBusy, uint8(x86.VectorGP)
	if t.Return {
		refusal = x86.VectorTS
	}
	switch {
	case n.tr.Attr&x86.AttrS != 0 || kind != x86.TypeTSS && kind != x86.TypeTSS16 || (n.tr.Type() != kind) != t.Return:
		return nil, e.selectorFault(refusal, t.Selector)
	case n.tr.Attr&x86.AttrP == 0:
		return nil, e.selectorFault(x86.VectorNP, t.Selector)
	case n.tr.Limit < n.format.minimumLimit:
		return nil, e.selectorFault(x86.VectorTS, t.Selector)
	}
	read := func(offset uint64, size uint8) (v uint64) {
		var p span
		if err == nil {
			p, err = e.translateLinear((n.tr.Base+offset)&0xFFFF_FFFF, size, AccessImplicit)
		}
		if err == nil {
			v, err = e.load(&p)
		}
		return v
	}
	for i := range taskSelectors + n.format.segments + 1 {
		n.fields[i] = read(n.format.ip+uint64(i)*uint64(n.format.width), n.format.width)
	}
	if n.format == tss32 {
		n.cr3, n.trap = read(tssCR3, 4), read(tssTrap, 1)
	}
	return n, err
}

func (e *Emulator) saveTask(t *TaskSwitch, tr *x86.Segment, ip uint64) error {
	s, f := e.s, formatOf(tr)
	flags := s.RFLAGS
	if t.Return {
		flags &^= x86.FlagNT
	}
	fields := append([]uint64{ip, flags}, s.GPR[:8]...)
	for _, g := range s.Seg[:f.segments] {
		fields = append(fields, uint64(g.Selector))
	}
	for i, v := range fields {
		if err := e.writeSystem(tr.Base+f.ip+uint64(i)*uint64(f.width), f.width, v); err != nil {
			return err
		}
	}
	return nil
}

// writeSystem writes to a TSS or a descriptor table.
func (e *Emulator) writeSystem(lin uint64, size uint8, v uint64) error {
	p, err := e.translateLinear(lin&0xFFFF_FFFF, size, AccessImplicit|AccessWrite)
	if err != nil {
		return err
	}
	return e.store(&p, v)
}

func (e *Emulator) setBusy(sel uint16, busy bool) error {
	const typeByte = 5
	d, _, err := e.descriptor(sel &^ x86.SelectorTI)
	if err != nil {
		return err
	}
	kind := d >> (8 * typeByte) & 0xFF &^ typeBusy
	if busy {
		kind |= typeBusy
	}
	return e.writeSystem(e.s.GDTR.Base+uint64(sel&^7)+typeByte, 1, kind)
}

// enterTask loads the new task's state.
func (e *Emulator) enterTask(t *TaskSwitch, n *task) error {
	const localBreakpoints = 0x155
	s := e.s
	n.tr.Attr |= typeBusy
	s.Seg[x86.TR], s.CR0, s.DR7 = n.tr, s.CR0|x86.CR0TS, s.DR7&^localBreakpoints
	s.RIP, s.RFLAGS = n.fields[0], n.fields[taskFlags]&x86.FlagsValid|x86.FlagReserved1
	if !t.Jump && !t.Return {
		s.RFLAGS |= x86.FlagNT
	}
	copy(s.GPR[:8], n.fields[taskRegisters:])
	s.Interrupt.STIShadow, s.Interrupt.MovSSShadow = false, false
	err := e.loadTaskSegments(n)
	if err != nil || !t.HasError {
		return err
	}
	e.begin(e.phys, s)
	sp, stack, err := e.below(n.format.width)
	if err == nil {
		err = e.store(&stack, uint64(t.ErrorCode))
	}
	if err == nil {
		s.GPR[x86.RSP] = sp
	}
	return err
}

// loadTaskSegments loads CR3, the LDT and the segments. The processor must be able to enter the state after any fault,
// so the old task's CS and SS stay unless both new ones are valid.
func (e *Emulator) loadTaskSegments(n *task) (err error) {
	s := e.s
	cs := s.Seg[x86.CS]
	ss := s.Seg[x86.SS]
	cpl := s.CPL
	flags := s.RFLAGS
	wasVirtual := cs.Attr == virtual8086Attr
	selectors := n.fields[taskSelectors:][:n.format.segments]
	if n.format == tss32 && s.CR0&x86.CR0PG != 0 {
		err = e.writeCR(3, n.cr3)
	}
	s.RFLAGS &^= x86.FlagVM
	e.begin(e.phys, s)
	if err == nil {
		err = e.loadTaskLDT(uint16(n.fields[taskSelectors+n.format.segments]))
	}
	if err == nil && flags&x86.FlagVM != 0 {
		for i, sel := range selectors {
			s.Seg[i] = x86.Segment{Selector: uint16(sel), Base: sel & 0xFFFF << 4, Limit: 0xFFFF, Attr: virtual8086Attr}
		}
		s.RFLAGS, s.CPL = flags, 3
		return nil
	}
	s.CPL = uint8(selectors[x86.CS] & x86.SelectorRPL)
	if err == nil {
		s.Seg[x86.CS], err = e.codeSegment(uint16(selectors[x86.CS]), s.CPL)
	}
	if err == nil {
		err = e.loadSegment(x86.SS, uint16(selectors[x86.SS]))
	}
	if err != nil {
		s.Seg[x86.CS], s.Seg[x86.SS], s.CPL = cs, ss, cpl
		if wasVirtual {
			s.RFLAGS |= x86.FlagVM
		}
		return e.invalidTSS(err)
	}
	for _, i := range [...]uint8{x86.ES, x86.DS, x86.FS, x86.GS} {
		s.Seg[i] = (x86.Segment{Attr: x86.AttrUnusable})
		if err == nil && int(i) < len(selectors) {
			err = e.loadSegment(i, uint16(selectors[i]))
		}
	}
	return e.invalidTSS(err)
}

// virtual8086Attr is the attribute word of every segment in virtual-8086 mode.
const virtual8086Attr = x86.AttrData | 3<<x86.AttrDPLShift

func (e *Emulator) loadTaskLDT(sel uint16) error {
	e.s.Seg[x86.LDTR] = x86.Segment{Selector: sel, Attr: x86.AttrUnusable}
	if sel&^x86.SelectorRPL == 0 {
		return nil
	}
	d, _, err := e.descriptor(sel)
	if err != nil {
		return err
	}
	g := x86.ParseDescriptor(sel, d)
	if g.Attr&(x86.AttrS|x86.AttrP) != x86.AttrP || g.Type() != x86.TypeLDT {
		return e.selectorFault(x86.VectorGP, sel)
	}
	e.s.Seg[x86.LDTR] = g
	return nil
}

// invalidTSS turns the #GP of a segment load into the #TS that it is in a task switch.
func (e *Emulator) invalidTSS(err error) error {
	var f *Fault
	switch {
	case errors.Is(err, ErrUnsupported): // CS names a system descriptor
		return e.selectorFault(x86.VectorTS, e.s.Seg[x86.TR].Selector)
	case errors.As(err, &f) && f.Vector == x86.VectorGP:
		f.Vector = x86.VectorTS
	}
	return err
}
