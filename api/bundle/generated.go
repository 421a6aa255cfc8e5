package bundle

import "slices"

// WithGenerated is With for a ringo.yaml that a program derived from that of b. Its lines mean
// nothing to the user, so problems and notes name none. A VM that is unchanged keeps the lines that
// it has in b; later problems of the others are Generated.
func (b *Bundle) WithGenerated(config []byte) (*Bundle, error) {
	next, problems := b.with(config)
	if problems != nil {
		for _, p := range problems {
			next.markGenerated(p)
		}
		return nil, problems
	}
	for i, note := range next.Notes {
		if at := slices.IndexFunc(b.Notes, func(p *Problem) bool { return p.Key == note.Key && p.Msg == note.Msg }); at >= 0 {
			next.Notes[i] = b.Notes[at]
		} else {
			next.markGenerated(note)
		}
	}
	last := b.vmsByName()
	for i := range next.VMs {
		v := &next.VMs[i]
		v.at = position{}
		if was := last[v.Name]; was != nil && was.at.line != 0 && was.Same(v) {
			v.at = was.at
		}
	}
	return next, nil
}

// UseLinesOf is for a bundle that was generated from written, a ringo.yaml with which the user
// replaces last. The VMs that are new or changed get the lines that they have in written.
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
