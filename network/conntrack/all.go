package conntrack

// Connections yields all entries except the ones that track fragments. The caller may remove the entry that it has just
// got.
func (t *Table) Connections(yield func(ID) bool) {
	for s := free + 1; s < states; s++ {
		for id := t.lists[s].oldest; id != None && s != fragment; {
			next := t.conns[id].newer
			if !yield(id) {
				return
			}
			id = next
		}
	}
}
