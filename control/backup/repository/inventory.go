package repository

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ringo/control/backup"
	"ringo/control/backup/target"
	"ringo/internal/lazyregexp"
)

const (
	// shardSize is how many packs share a directory.
	shardSize = 1 << 12
	// maxPacks and maxShards bound the inventory of a VM: 64 TiB in full packs.
	maxPacks  = 1 << 22
	maxShards = 1 << 14
	// maxLitter is how many temporary files and orphaned marks one prune removes.
	maxLitter = 1 << 10
)

// runID is the random name of one attempt at a backup. Its packs have a key of their own.
type runID [16]byte

// packID names a pack. A page is a pack too.
type packID struct {
	run    runID
	number uint32
}

func comparePacks(a, b packID) int {
	return cmp.Or(bytes.Compare(a.run[:], b.run[:]), cmp.Compare(a.number, b.number))
}

func (p packID) append(to []byte) []byte {
	return binary.BigEndian.AppendUint32(append(to, p.run[:]...), p.number)
}

const packIDSize = len(runID{}) + 4

func decodePackID(p []byte) packID {
	return packID{runID(p), binary.BigEndian.Uint32(p[len(runID{}):])}
}

func (n *namespace) object(p packID) string {
	return fmt.Sprintf("%s/%x-%05x/%03x", n.packs, p.run, p.number/shardSize, p.number%shardSize)
}

var packName = lazyregexp.New(`^([0-9a-f]{32})-([0-9a-f]{5})/([0-9a-f]{3})(|\.damaged|(\.damaged)?\.\w{8}\.tmp)$`)

func parseRun(text string) (run runID) {
	_, _ = hex.Decode(run[:], []byte(text[:2*len(run)])) // a pattern has matched it
	return run
}

// packState is the size of a pack, or 0 if it is missing, with flags above it.
type packState uint32

const (
	packSizeMask packState = 1<<27 - 1
	packArchived packState = 1 << 27
	packExists   packState = 1 << 28
	packDamaged  packState = 1 << 29
	// packCondemned is set if some prune may delete the pack at any time.
	packCondemned packState = 1 << 30
	// packUsed is set by a prune for what it must keep.
	packUsed packState = 1 << 31
)

func (s packState) size() uint32 { return uint32(s & packSizeMask) }

// inventory is the packs of a VM, at four bytes each.
type inventory struct {
	shards map[packID][]packState // by their first pack
	length int
	temps  []string
}

func shardOf(p packID) (first packID, i int) {
	return packID{p.run, p.number - p.number%shardSize}, int(p.number % shardSize)
}

func (v *inventory) state(p packID) packState {
	if first, i := shardOf(p); i < len(v.shards[first]) {
		return v.shards[first][i]
	}
	return 0
}

// flag sets a flag of a pack that was listed.
func (v *inventory) flag(p packID, flag packState) {
	if first, i := shardOf(p); i < len(v.shards[first]) {
		v.shards[first][i] |= flag
	}
}

// remove forgets a pack that was listed.
func (v *inventory) remove(p packID) {
	first, i := shardOf(p)
	v.shards[first][i] = 0
}

func (v *inventory) add(p packID, s packState) error {
	first, i := shardOf(p)
	if shard := v.shards[first]; i >= len(shard) {
		v.length += i + 1 - len(shard)
		if v.length > maxPacks || len(v.shards) >= maxShards && shard == nil {
			return fmt.Errorf("the VM has more than %d packs or %d directories of them", maxPacks, maxShards)
		}
		v.shards[first] = append(shard, make([]packState, i+1-len(shard))...)
	}
	v.flag(p, s)
	return nil
}

// all yields the packs and marks that were listed, in order.
func (v *inventory) all() iter.Seq2[packID, packState] {
	return func(yield func(packID, packState) bool) {
		for _, first := range slices.SortedFunc(maps.Keys(v.shards), comparePacks) {
			for i, s := range v.shards[first] {
				if s&(packExists|packDamaged) != 0 && !yield(packID{first.run, first.number + uint32(i)}, s) {
					return
				}
			}
		}
	}
}

func (n *namespace) inventory(ctx context.Context) (*inventory, error) {
	v := &inventory{shards: map[packID][]packState{}}
	return v, n.store.List(ctx, n.packs, func(o target.Object) error {
		m := packName.FindStringSubmatch(strings.TrimPrefix(o.Name, n.packs+"/"))
		if m == nil {
			return nil
		}
		number, _ := strconv.ParseUint(m[2]+m[3], 16, 32) // the pattern has matched it
		p := (packID{parseRun(m[1]), uint32(number)})
		switch {
		case m[4] == "":
			state := packExists | packState(min(max(o.Size, 0), int64(packSizeMask)))
			if o.Archived {
				state |= packArchived
			}
			return v.add(p, state)
		case m[4] == damagedSuffix:
			return v.add(p, packDamaged)
		case len(v.temps) < maxLitter:
			v.temps = append(v.temps, o.Name)
		}
		return nil
	})
}

// packRange is consecutive packs of a run. A list of condemned packs is a sequence of these.
type packRange struct {
	first packID
	count uint32
}

const (
	packRangeSize = packIDSize + 4
	// maxRanges bounds a list of condemned packs. What does not fit is left to the next prune.
	maxRanges = 1 << 16
)

type packRanges []packRange

// add appends a pack that is greater than all before.
func (r *packRanges) add(p packID) {
	if n := len(*r) - 1; n >= 0 && (*r)[n].first.run == p.run && (*r)[n].first.number+(*r)[n].count == p.number {
		(*r)[n].count++
	} else if len(*r) < maxRanges {
		*r = append(*r, packRange{p, 1})
	}
}

func (r packRanges) all() iter.Seq[packID] {
	return func(yield func(packID) bool) {
		for _, x := range r {
			for i := range x.count {
				if !yield(packID{x.first.run, x.first.number + i}) {
					return
				}
			}
		}
	}
}

func (r packRanges) encode() (text []byte) {
	for _, x := range r {
		text = binary.BigEndian.AppendUint32(x.first.append(text), x.count)
	}
	return text
}

// condemned reads a list of condemned packs. One that is gone, or that no prune has written, is empty.
func (n *namespace) condemned(ctx context.Context, d documents, name string) (r packRanges, err error) {
	text, err := n.readDocument(ctx, name, d[name])
	if errors.Is(err, backup.ErrDamaged) {
		return nil, nil
	}
	for total := 0; len(text) >= packRangeSize; text = text[packRangeSize:] {
		x := packRange{decodePackID(text), binary.BigEndian.Uint32(text[packIDSize:])}
		total += int(x.count)
		if total > maxPacks {
			return nil, fmt.Errorf("%s/%s names too many packs", n.backups, name)
		}
		r = append(r, x)
	}
	return r, err
}

// survey returns the inventory with the condemned packs flagged. It reads the lists of these first: a prune
// removes its list only after the packs, so each pack that it deletes is either flagged or missing.
func (n *namespace) survey(ctx context.Context) (*inventory, error) {
	d, err := n.documents(ctx)
	if err != nil {
		return nil, err
	}
	return n.surveyOf(ctx, d)
}

// surveyOf lists the packs, and flags the ones that a list in d condemns.
func (n *namespace) surveyOf(ctx context.Context, d documents) (*inventory, error) {
	var condemned packRanges
	for _, name := range d.with(condemnedSuffix) {
		more, err := n.condemned(ctx, d, name)
		if err != nil {
			return nil, err
		}
		if condemned = append(condemned, more...); len(condemned) > 4*maxRanges {
			return nil, fmt.Errorf("many prunes of %s were interrupted; complete one", n.name)
		}
	}
	v, err := n.inventory(ctx)
	for p := range condemned.all() {
		v.flag(p, packCondemned)
	}
	return v, err
}

// require fails if a pack is missing, is too short, or has one of the flags in
// refused.
func (n *namespace) require(v *inventory, u packUse, refused packState) error {
	switch s := v.state(u.pack); {
	case s&packExists == 0:
		return missing(n.object(u.pack))
	case s.size() < u.end:
		return fmt.Errorf("%w: the end of %s %w", backup.ErrDamaged, n.object(u.pack), errMissing)
	case s&refused&packArchived != 0:
		return archived(n.object(u.pack))
	case s&refused&packDamaged != 0:
		return fmt.Errorf("%w: %s has failed a verification", backup.ErrDamaged, n.object(u.pack))
	case s&refused&packCondemned != 0:
		return fmt.Errorf("%w: a prune is deleting %s", backup.ErrDamaged, n.object(u.pack))
	}
	return nil
}
