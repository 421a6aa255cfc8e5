package bundle

import (
	"fmt"
	"slices"
)

// WithGenerated is like With, but for a ringo.yaml that a program derived from
// b's. The user has never seen that text, so problems and notes carry no line
// numbers. An unchanged VM keeps the line numbers that it has in b. Later
// problems of a changed VM are marked Generated.
func (b *Bundle) WithGenerated(config []byte) (*Bundle, error) {
	next, problems := b.with(config)
	if problems != nil {
		for _, p := range problems {
			next.markGenerated(p)
		}
		return nil, problems
	}
	next.keepNotes(b)
	last := b.vmsByName()
	for i := range next.VMs {
		next.VMs[i].keepPosition(last[next.VMs[i].Name])
	}
	return next, nil
}

// WithGeneratedVM is a fast path of WithGenerated for a config in which only
// one VM has changed: it parses only that VM's definition. A new VM is
// appended, and a nil definition deletes the VM. The result shares the other
// VMs' slices with b.
//
// It returns nil if there is a problem. Call WithGenerated to learn which.
func (b *Bundle) WithGeneratedVM(config []byte, name string, definition []byte) *Bundle {
	return b.WithGeneratedPieces([][]byte{config}, name, definition)
}

// WithGeneratedPieces is WithGeneratedVM for a config in pieces, which only Config joins.
func (b *Bundle) WithGeneratedPieces(config [][]byte, name string, definition []byte) *Bundle {
	start, end := len(b.VMs), len(b.VMs)
	if i := b.VMIndex(name); i >= 0 {
		start, end = i, i+1
	}
	d := decoder{files: b.files}
	var changed []VM
	if definition != nil {
		entry, _ := d.entry(definition)
		if entry == nil {
			return nil
		}
		with := b.subsetFor(field{&d, fmt.Sprintf("vms[%d]", start), entry}.vm())
		d.join(with)
		d.joinSwap(with)
		if changed = with.VMs[len(with.VMs)-1:]; changed[0].Name != name {
			return nil
		}
		changed[0].keepPosition(b.vmAt(start))
	}
	next := *b
	next.config = config
	next.replaceVMs(start, end, changed)
	if len(d.problems) > 0 || len(next.VMs) > MaxVMs || next.ConfigSize() > MaxConfigSize {
		return nil
	}
	var behind Problems
	next.Notes = nil
	for _, note := range b.Notes { // only VMs have any
		switch i, _ := note.vmIndex(); {
		case i < start:
			next.Notes = append(next.Notes, new(*note))
		case i >= end:
			key := fmt.Sprintf("vms[%d].%s", i+len(next.VMs)-len(b.VMs), note.KeyInVM())
			behind = append(behind, &Problem{Key: key, Msg: note.Msg, Err: note.Err})
		}
	}
	next.Notes = slices.Concat(next.Notes, d.notes, behind)
	next.keepNotes(b)
	return &next
}

// vmAt is nil beyond the last VM.
func (b *Bundle) vmAt(i int) *VM {
	if i >= len(b.VMs) {
		return nil
	}
	return &b.VMs[i]
}

// keepNotes restores the line numbers of the notes that last has too, and marks
// the other notes as generated.
func (b *Bundle) keepNotes(last *Bundle) {
	known := make(map[[2]string]*Problem, len(last.Notes))
	for _, note := range slices.Backward(last.Notes) {
		known[[2]string{note.Key, note.Msg}] = note
	}
	for i, note := range b.Notes {
		if was := known[[2]string{note.Key, note.Msg}]; was != nil {
			b.Notes[i] = was
		} else {
			b.markGenerated(note)
		}
	}
}

// keepPosition gives a generated VM the line numbers of was if the VM is
// unchanged, and otherwise clears them. was may be nil.
func (v *VM) keepPosition(was *VM) {
	v.at = position{}
	if was != nil && was.at.line != 0 && was.Same(v) {
		v.at = was.at
	}
}

// UseLinesOf gives b's new and changed VMs the line numbers that they have in
// written. written is the ringo.yaml with which the user replaces last, and b
// was generated from it.
func (b *Bundle) UseLinesOf(written, last *Bundle) {
	in, before := written.vmsByName(), last.vmsByName()
	for i := range b.VMs {
		v := &b.VMs[i]
		if w, was := in[v.Name], before[v.Name]; w != nil && (was == nil || !was.Same(v)) {
			v.at = w.at
		}
	}
}

// markGenerated replaces the line of a problem in b by the name of its VM.
func (b *Bundle) markGenerated(p *Problem) {
	p.Line, p.Generated = 0, true
	if i, ok := p.vmIndex(); ok && i < len(b.VMs) {
		p.VM = b.VMs[i].Name
	}
}

func (b *Bundle) vmsByName() map[string]*VM {
	all := make(map[string]*VM, len(b.VMs))
	for i := range b.VMs {
		all[b.VMs[i].Name] = &b.VMs[i]
	}
	return all
}
