package repository

import (
	"cmp"
	"slices"
)

// action says how a backup treats a region.
type action uint8

const (
	// keep applies the changes, if these are known, and shares unchanged chunks otherwise.
	keep action = iota
	// reread reads the whole region, and shares the unchanged chunks whose packs are usable.
	reread
	// rewrite reads and stores the whole region, so that it leaves its old packs.
	rewrite
)

// A region's score is its share of the dead bytes in its packs, divided by its live bytes, plus packScore for
// each of these packs. Regions from a score on are rewritten, the highest first, until they make up a share
// of the page's live bytes.
const (
	packScore                = 1.0 / 64
	dueScore, dueShare       = 0.5, 0.03
	urgentScore, urgentShare = 1.5, 0.15
)

// planPage chooses the action for each region of a page, starting at first. A pack belongs to one page, so that
// page alone tells how much of the pack is dead. size returns a pack's size, or 0 if it is not usable.
func planPage(p *page, first int, size func(packUse) uint32) (plan [pageRegions]action) {
	type usage struct{ size, live, regions float64 }
	type candidate struct {
		region      int
		live, score float64
	}
	packs := make(map[packID]*usage, len(p.uses))
	for _, u := range p.uses {
		packs[u.pack] = &usage{size: float64(size(u))}
	}
	var all []candidate
	total := 0.0
	for i := range p.regions {
		r, live := p.region(i), 0.0
		for _, e := range r.extents {
			c := r.chunks[e.chunk]
			stored := float64(e.length) * float64(c.stored) / float64(c.length)
			packs[c.pack].live, live = packs[c.pack].live+stored, live+stored
		}
		for _, pack := range r.packs() {
			packs[pack].regions++
			if packs[pack].size == 0 && i >= first {
				plan[i] = reread
			}
		}
		total += live
		if i >= first && live > 0 {
			all = append(all, candidate{region: i, live: live})
		}
	}
	for i := range all {
		c := &all[i]
		for _, pack := range p.region(c.region).packs() {
			u := packs[pack]
			c.score += max(u.size-u.live, 0)/u.regions/c.live + packScore
		}
	}
	slices.SortStableFunc(all, func(a, b candidate) int { return cmp.Compare(b.score, a.score) })
	spent := 0.0
	for i, c := range all {
		share := dueShare
		if c.score >= urgentScore {
			share = urgentShare
		}
		spent += c.live
		if c.score < dueScore || i > 0 && spent > share*total {
			break
		}
		plan[c.region] = rewrite
	}
	return plan
}
