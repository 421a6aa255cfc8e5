package conntrack

// Connections yields all entries but those of datagrams. The caller may remove the one that it has got.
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
