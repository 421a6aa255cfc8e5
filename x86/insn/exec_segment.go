package insn

import "ringo/x86"

// protected reports whether selectors name descriptors.
func (e *Emulator) protected() bool { return e.s.CR0&x86.CR0PE != 0 && !e.s.Virtual8086() }

// selectorFault is a fault whose error code is a selector.
func (e *Emulator) selectorFault(vector uint8, sel uint16) error {
	e.fault = Fault{Vector: vector, HasError: true, ErrorCode: uint32(sel &^ x86.SelectorRPL)}
	return &e.fault
}

// enterSegment gives a segment register a value.
func (e *Emulator) enterSegment(i int, g *x86.Segment) {
	e.s.Seg[i] = *g
	e.segments = true
}

// descriptor reads what a selector names in the GDT or the LDT, and where it lies.
func (e *Emulator) descriptor(sel uint16) (d uint64, at span, err error) {
	base, limit := e.s.GDTR.Base, uint32(e.s.GDTR.Limit)
	if sel&x86.SelectorTI != 0 {
		ldt := &e.s.Seg[x86.LDTR]
		if !ldt.Usable() {
			return 0, at, e.selectorFault(x86.VectorGP, sel)
		}
		base, limit = ldt.Base, ldt.Limit
	}
	offset := uint32(sel &^ 7)
	if offset+7 > limit {
		return 0, at, e.selectorFault(x86.VectorGP, sel)
	}
	if at, err = e.translateTable(base + uint64(offset)); err != nil {
		return 0, at, err
	}
	d, err = e.load(&at)
	return d, at, err
}

// translateTable translates 8 bytes of a descriptor table, as supervisor.
func (e *Emulator) translateTable(lin uint64) (span, error) {
	if !e.s.LongMode() {
		lin &= 0xFFFFFFFF
	}
	return e.translateLinear(lin, 8, AccessImplicit)
}

// mark sets type bits of a descriptor that the processor marks as used.
func (e *Emulator) mark(at *span, d, kind uint64) error {
	if marked := d | kind<<40; marked != d {
		return e.swap(at, d, marked, true)
	}
	return nil
}

// realSegment is a segment register in real and virtual-8086 mode after a load: only
// selector and base change.
func (e *Emulator) realSegment(i int, sel uint16) x86.Segment {
	g := e.s.Seg[i]
	g.Selector, g.Base = sel, uint64(sel)<<4
	return g
}

// loadSegment loads ES, SS, DS, FS or GS (SDM volume 2B, "MOV—Move").
func (e *Emulator) loadSegment(i uint8, sel uint16) error {
	var g x86.Segment
	switch {
	case !e.protected():
		g = e.realSegment(int(i), sel)
	case sel&^x86.SelectorRPL != 0:
		var err error
		if g, err = e.dataSegment(i, sel); err != nil {
			return err
		}
	case i != x86.SS:
		g = x86.Segment{Selector: sel, Attr: x86.AttrUnusable}
	case e.mode != Mode64 || e.s.CPL == 3 || uint8(sel) != e.s.CPL:
		return e.gp()
	default:
		g = x86.Segment{Selector: sel, Attr: x86.AttrUnusable | uint32(e.s.CPL)<<x86.AttrDPLShift}
	}
	e.enterSegment(int(i), &g)
	e.loadedSS = i == x86.SS
	return nil
}

// dataSegment is what a selector that is not null loads into ES, SS, DS, FS or GS.
func (e *Emulator) dataSegment(i uint8, sel uint16) (x86.Segment, error) {
	d, at, err := e.descriptor(sel)
	if err != nil {
		return x86.Segment{}, err
	}
	g := x86.ParseDescriptor(sel, d)
	rpl, cpl := uint8(sel&x86.SelectorRPL), e.s.CPL
	conforming := g.IsCode() && g.Attr&x86.TypeConforming != 0
	fits, absent := g.CanRead() && (conforming || max(rpl, cpl) <= g.DPL()), uint8(x86.VectorNP)
	if i == x86.SS {
		fits, absent = g.CanWrite() && rpl == cpl && g.DPL() == cpl, x86.VectorSS
	}
	switch {
	case !fits:
		return g, e.selectorFault(x86.VectorGP, sel)
	case g.Attr&x86.AttrP == 0:
		return g, e.selectorFault(absent, sel)
	}
	g.Attr |= x86.TypeAccessed
	return g, e.mark(&at, d, x86.TypeAccessed)
}

// codeSegment is what a far branch loads into CS, at the privilege level cpl (SDM
// volume 2A, "JMP—Jump").
func (e *Emulator) codeSegment(sel uint16, cpl uint8) (x86.Segment, error) {
	if !e.protected() {
		return e.realSegment(x86.CS, sel), nil
	}
	if sel&^x86.SelectorRPL == 0 {
		return x86.Segment{}, e.gp()
	}
	d, at, err := e.descriptor(sel)
	if err != nil {
		return x86.Segment{}, err
	}
	g := x86.ParseDescriptor(sel&^x86.SelectorRPL|uint16(cpl), d)
	rpl := uint8(sel & x86.SelectorRPL)
	fits := rpl <= cpl && g.DPL() == cpl
	if g.Attr&x86.TypeConforming != 0 {
		fits = g.DPL() <= cpl
	}
	switch {
	case g.Attr&x86.AttrS == 0:
		return g, ErrUnsupported // a gate or a task
	case !g.IsCode() || !fits || e.s.LongMode() && g.Attr&(x86.AttrL|x86.AttrDB) == x86.AttrL|x86.AttrDB:
		return g, e.selectorFault(x86.VectorGP, sel)
	case g.Attr&x86.AttrP == 0:
		return g, e.selectorFault(x86.VectorNP, sel)
	}
	g.Attr |= x86.TypeAccessed
	return g, e.mark(&at, d, x86.TypeAccessed)
}

// doMovSegment is MOV to a segment register.
func (e *Emulator) doMovSegment() error {
	if e.in.IsMem() {
		if err := e.prepare(); err != nil {
			return err
		}
	}
	v, err := e.get(&e.in.Args[1])
	if err != nil {
		return err
	}
	return e.loadSegment(e.in.Args[0].Reg, uint16(v))
}
