package clusterpool

import (
	"errors"
	"slices"
	"time"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/ram"
	slots "ringo/storage/state"
)

// nvramCopy is the content of an NVRAM volume on one leg.
type nvramCopy struct {
	leg        *leg
	content    []byte
	generation uint64 // of its newest intact record; 0 if it has none
}

// compareNVRAM reads an NVRAM volume from each current leg separately. Nobody may write the volume meanwhile. If some
// leg lacks the newest record, it returns the content of a leg that has it. Otherwise it returns nil.
//
// Reading one leg is not enough: a damaged record looks like an interrupted write, so that leg would silently yield the
// previous record.
func (s *legSet) compareNVRAM() []byte {
	v := s.manager.State().Volumes[s.id]
	legs := slices.DeleteFunc(slices.Clone(s.list()), func(l *leg) bool { return l.spare.Load() || s.absent(l) })
	if v == nil || len(legs) < 2 {
		return nil
	}
	var copies []*nvramCopy
	done, best := make(chan *nvramCopy, len(legs)), &nvramCopy{}
	for _, l := range legs {
		go func() { done <- s.manager.readNVRAMCopy(v, l) }()
	}
	for ; len(legs) > 0; legs = slices.DeleteFunc(legs, s.absent) {
		select {
		case c := <-done:
			legs = slices.DeleteFunc(legs, func(l *leg) bool { return l == c.leg })
			if c.content != nil {
				copies = append(copies, c)
			}
			if c.generation > best.generation {
				best = c
			}
		case <-time.After(busyReview):
		}
	}
	var content []byte
	for _, c := range copies {
		if c.generation >= best.generation {
			continue
		}
		content = best.content
		if !v.Unequal {
			s.manager.env.Warnf("volume %s: its copy on %s has a damaged record, and another was read", s.name, c.leg.domain)
		}
	}
	return content
}

// readNVRAMCopy reads an NVRAM volume from one leg. The result has no content if the leg does not answer.
func (m *Manager) readNVRAMCopy(v *catalog.Volume, l *leg) *nvramCopy {
	result := &nvramCopy{leg: l}
	c, err := m.openLegAlone(v, l)
	if err != nil {
		return result
	}
	defer c.close()
	d, err := c.open("", reading, func() {})
	if err != nil {
		return result
	}
	defer d.Close()
	content := make([]byte, d.Info().Size)
	switch err := block.ReadAt(d, content, 0); {
	case errors.Is(err, block.ErrMedium):
		result.content = content
	case err == nil:
		result.content = content
		if store, _ := slots.Open(ram.NewBytes(content, true)); store != nil { // damage shows as an older generation
			result.generation = store.Generation()
		}
	}
	return result
}
