package pool

import (
	"bytes"
	"fmt"

	"ringo/storage/block"
)

// Check returns the inconsistencies of the state and the damaged copies of metadata. It only reads.
func (p *Pool) Check() []string {
	p.admin.Lock()
	defer p.admin.Unlock()
	p.commits.mu.Lock()
	defer p.commits.mu.Unlock()
	found := append(p.commits.checkLayout(), p.commits.checkJournal()...)
	p.meta.mu.Lock()
	defer p.meta.mu.Unlock()
	return append(found, p.meta.checkMaps()...)
}

func (cm *committer) checkLayout() (found []string) {
	l, places := cm.superblock()
	b := make([]byte, unit)
	for side, at := range places {
		if err := block.ReadAt(cm.below, b, at); err != nil {
			found = append(found, fmt.Sprintf("copy %d of the layout is unreadable: %v", side+1, err))
		} else {
			l.partial, l.many = hasPartialFlag(b), hasManyFlag(b)
			if !bytes.Equal(b, l.format()) { // a power cut may have come between the copies
				found = append(found, fmt.Sprintf("copy %d of the layout is damaged", side+1))
			}
		}
	}
	return found
}

// checkJournal reads both copies of each block. The last change of an earlier writer may lack a
// copy, as after a power cut.
func (cm *committer) checkJournal() (found []string) {
	j := cm.journal
	a := &areaReader{journal: &j, area: j.area}
	if cm.elastic != nil {
		j.layout.area = j.next // its blocks lie where they do whatever the length
		a.cache = newBlockCache(&j)
		defer a.cache.drop()
	}
	if _, err := a.begin(); err != nil {
		return []string{err.Error()}
	}
	for n := range j.next {
		c, _ := a.copies(n) // each copy has its error
		for side, b := range c {
			other := c[1-side]
			cut := cm.rewriteJournal && other.whole && other.head.first+other.head.count == j.next && !b.damaged
			if b.err != nil {
				found = append(found, fmt.Sprintf("copy %d of %v", side+1, b.err))
			} else if (!b.whole || b.head.generation != a.generation) && !cut {
				found = append(found, fmt.Sprintf("copy %d of block %d of the journal is damaged", side+1, n))
			}
		}
	}
	return found
}

// checkMaps compares the maps with the reference counts, which requests and pending frees add to.
func (m *metadata) checkMaps() (found []string) {
	s, capacity := m.state, m.capacity()
	if s.inconsistent {
		return []string{errInconsistent.Error()}
	}
	named, seen := newRefs(uint32(len(s.all.taken))*64), map[*leaf]bool{}
	volumes := append(s.sorted(), s.trash...)
	for _, v := range volumes {
		for _, l := range v.leafList() {
			if l != nil && !seen[l] {
				seen[l] = true
				l.each(named.add)
			}
		}
	}
	s.partials.each(func(e uint32, x partial) {
		if !hasExtent(x.parent) {
			return
		}
		named.add(x.parent - 1)
		if !s.all.has(x.parent-1) || x.parent > capacity {
			found = append(found, fmt.Sprintf("the parent of extent %d of the pool is free", e))
		}
	})
	for _, v := range volumes {
		var problem string
		v.each(0, v.extents(m.extent), func(n, e uint32) {
			_, writable := v.lookup(n)
			switch {
			case problem != "" || isMark(e):
			case e >= capacity:
				problem = fmt.Sprintf("extent %d lies beyond the disk", n)
			case !s.all.has(e) || named.shared(e) && !s.all.shared(e):
				problem = fmt.Sprintf("extent %d has too few references", n)
			case writable && named.shared(e):
				problem = fmt.Sprintf("extent %d is shared, but would be written in place", n)
			}
		})
		if problem != "" {
			found = append(found, fmt.Sprintf("volume %q: %s", v.name, problem))
		}
	}
	return found
}
