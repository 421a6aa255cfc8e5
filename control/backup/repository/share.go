package repository

import (
	"context"
	"fmt"
	"math"
	"slices"

	"ringo/control/backup"
)

// minShare is the minimum number of bytes that a share reads, unless it reaches the end of the pass.
const minShare = packSize

// Share is one portion of a verification pass. A pass verifies all backups of a
// job, from the start of their disks to the end, and is spread over several
// runs.
type Share struct {
	Origin string
	Only   func(*backup.Backup) bool // selects the backups; nil selects all
	From   uint64                    // the disk offset at which the previous share ended
	Until  float64                   // the fraction of the pass that must be done afterwards
	Rate   uint64                    // bytes a second; 0 is no limit
}

// Verified is the result of a Share.
type Verified struct {
	Next uint64  // the value of From for the next share
	Done float64 // the fraction of the pass that is done; 1 at its end
	Read uint64  // bytes
}

// VerifyShare verifies one portion of the backups of a name, and marks the damaged packs. Inspect and Prune then
// report the affected backups. The result shows the progress even if there is an error.
func (r *Repository) VerifyShare(ctx context.Context, name string, s Share) (result Verified, err error) {
	result.Next = s.From
	err = r.each(ctx, []string{name}, func(n *namespace, d documents) error {
		all, _, err := n.list(ctx, d)
		if err != nil {
			return err
		}
		all = slices.DeleteFunc(all, func(b *backup.Backup) bool { return b.Origin != s.Origin || s.Only != nil && !s.Only(b) })
		v, err := n.verifier(ctx, all, map[string]error{})
		if err != nil {
			return err
		}
		v.limit.Rate = s.Rate
		return v.share(ctx, s.Until, &result)
	})
	return result, err
}

// share verifies regions until the fraction until of the pass is done. Every span requires reading the pages of
// all backups. To keep that overhead small, share continues until it has read at least as much data as pages.
func (v *verifier) share(ctx context.Context, until float64, result *Verified) error {
	used, at := usedRegions(v.backups), result.Next/regionSize
	total, done := used.count(), used.before(at)
	wanted, least, enough := uint64(math.Ceil(until*float64(total))), uint64(1), uint64(minShare)
	for _, s := range used {
		pages := v.pageBytes(s)
		for at = max(at, s.first); at < s.end; least *= 4 {
			result.Done = float64(done) / float64(total)
			if done >= wanted && v.read >= enough {
				return nil
			}
			least, enough = min(max(least, pages/regionSize), pageRegions), max(enough, pages)
			end := min(at+max(least, wanted-min(done, wanted)), s.end)
			err := v.span(ctx, span{at, end})
			result.Read = v.read
			if err != nil {
				return err
			} else if v.markError != nil { // without the mark, Inspect would never report the damage
				return fmt.Errorf("data is %w, and cannot be marked: %w", backup.ErrDamaged, v.markError)
			}
			done, at = done+end-at, end
			result.Next = at * regionSize
		}
	}
	result.Next, result.Done = 0, 1
	return nil
}

// pageBytes returns the total size of the distinct pages that cover a span.
func (v *verifier) pageBytes(s span) (n uint64) {
	seen := map[backup.Sum]bool{}
	for _, b := range v.backups {
		for _, d := range b.Disks() {
			if number := s.first / pageRegions; number < uint64(len(d.Index)) && !seen[d.Index[number]] {
				seen[d.Index[number]], n = true, n+uint64(decodePageRef(d.Index[number]).use().end)
			}
		}
	}
	return n
}
