package pool

// pendingFree holds unmapped extents and leaves. They keep their references until the journal
// records the change.
type pendingFree struct {
	extents []uint32
	parents []uint32 // of partial extents
	leaves  []*leaf
	trashed []*leaf // of volumes that were in the trash
}

// maxPendingFree is how many extents wait for a flush.
const maxPendingFree = 1 << 18

// size is how many extents it has at most.
func (l *pendingFree) size() int {
	return len(l.extents) + len(l.parents) + (len(l.leaves)+len(l.trashed))*leafSize
}

func (l *pendingFree) add(more pendingFree) {
	l.extents = append(l.extents, more.extents...)
	l.parents = append(l.parents, more.parents...)
	l.leaves = append(l.leaves, more.leaves...)
	l.trashed = append(l.trashed, more.trashed...)
}

// retire gives up the whole map of a volume.
func (s *state) retire(v *volume, gone *pendingFree) {
	list := &gone.leaves
	if v.trashed {
		list = &gone.trashed
	}
	t := v.leaves()
	for i := range t {
		if l := t[i].Load(); l != nil {
			*list = append(*list, l)
		}
	}
	s.heap -= tableBytes(len(t))
}

// releaseSome drops the references of about one leaf, and reports whether there are more.
func (s *state) releaseSome(l *pendingFree) bool {
	switch {
	case len(l.extents) > 0:
		n := min(len(l.extents), leafSize)
		for _, e := range l.extents[:n] {
			s.release(e)
		}
		l.extents = l.extents[n:]
	case len(l.parents) > 0:
		n := min(len(l.parents), leafSize)
		for _, e := range l.parents[:n] {
			s.unrefer(e)
		}
		l.parents = l.parents[n:]
	case len(l.leaves) > 0:
		s.dropLeaf(l.leaves[0], false)
		l.leaves = l.leaves[1:]
	case len(l.trashed) > 0:
		s.dropLeaf(l.trashed[0], true)
		l.trashed = l.trashed[1:]
	}
	return l.size() > 0
}

// releaseAll is for a replay, in which the journal has recorded the change already.
func (s *state) releaseAll(l *pendingFree) {
	for s.releaseSome(l) {
	}
}
