package vm

// applyLabels gives a VM that is on the tags and notes of its next definition. The caller holds op.
func (v *VM) applyLabels() {
	next := v.instances.next.Load()
	if next == nil || v.state().job != noJob {
		return
	}
	now := *v.instances.current.Load()
	d := *now.def
	if d.Tags, d.Notes = next.def.Tags, next.def.Notes; !d.Same(now.def) {
		now.def = &d
		v.instances.amend(&now)
	}
}
