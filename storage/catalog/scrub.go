package catalog

import (
	"cmp"
	"fmt"
)

// All in this file needs level 0.4.

// Checksums describes those of a volume. The zero value has none.
type Checksums struct {
	Salt uint64 `json:"salt"` // random, and never 0
	// Base is how many bytes its private pool could use when it got them. Their checksums follow them, so its legs
	// keep at least Slabs.
	Base  uint64 `json:"base,omitempty"`
	Slabs uint32 `json:"slabs,omitempty"`
	// Complete says that each block in use has one. A scrub completes those of an older volume.
	Complete bool `json:"complete,omitempty"`
}

// Integrity is what a pool does against damage of its data.
type Integrity struct {
	// NoChecksums leaves the volumes without them that have none, and new ones.
	NoChecksums bool `json:"noChecksums,omitempty"`
	// ScrubDays is the interval between two scrubs; 0 stands for DefaultScrubDays, and a negative one for never.
	ScrubDays int `json:"scrubDays,omitempty"`

	Round   uint64 `json:"round,omitempty"` // counts the scrubs
	Began   int64  `json:"began,omitempty"` // of the last one, or when the pool was made, in Unix time
	Stopped bool   `json:"stopped,omitempty"`
}

// DefaultScrubDays is the interval between two scrubs of a pool that has no other.
const DefaultScrubDays = 30

// Interval returns the days between two scrubs; 0 if none begins by itself.
func (i Integrity) Interval() int { return max(cmp.Or(i.ScrubDays, DefaultScrubDays), 0) }

// Scrub is how far the last scrub of a volume has come, and the blocks of 4096 bytes that it has found damaged.
type Scrub struct {
	Round  uint64 `json:"round,omitempty"`  // of the pool, at the last report
	Offset uint64 `json:"offset,omitempty"` // in its private pool
	Done   bool   `json:"done,omitempty"`
	Ended  int64  `json:"ended,omitempty"` // in Unix time; 0 for a volume that is newer than the round

	Repaired  uint64 `json:"repaired,omitempty"`
	Lost      uint64 `json:"lost,omitempty"`      // without a sound copy
	Differing uint64 `json:"differing,omitempty"` // between the copies, and without a checksum
}

// AwaitsScrub reports whether the pool's last scrub has yet to finish a volume.
func (p *Pool) AwaitsScrub(v *Volume) bool {
	return v.Listed() && !v.Incomplete && (!v.Scrub.Done || v.Scrub.Round < p.Integrity.Round)
}

// SetIntegrity changes that of a pool.
type SetIntegrity struct {
	Pool string `json:"pool"`

	NoChecksums *bool `json:"noChecksums,omitempty"`
	ScrubDays   *int  `json:"scrubDays,omitempty"`
	// Start begins the scrub after Round at this time, and Stop pauses that of Round. Resume goes on with it.
	Round  uint64 `json:"round,omitempty"`
	Start  int64  `json:"start,omitempty"`
	Stop   bool   `json:"stop,omitempty"`
	Resume bool   `json:"resume,omitempty"`
}

func (s *State) setIntegrity(c *SetIntegrity) error {
	if s.Pools[c.Pool] == nil {
		return fmt.Errorf("pool %s: %w", c.Pool, ErrNotFound)
	}
	p := *s.Pools[c.Pool]
	i := &p.Integrity
	switch {
	case c.Start == 0 && !c.Stop && !c.Resume:
	case c.Round != i.Round:
		return fmt.Errorf("the scrub of pool %s: %w", p.Name, ErrStale)
	case c.Start != 0:
		i.Round, i.Began, i.Stopped = i.Round+1, c.Start, false
	default:
		i.Stopped = c.Stop
	}
	if c.NoChecksums != nil {
		i.NoChecksums = *c.NoChecksums
	}
	if c.ScrubDays != nil {
		i.ScrubDays = *c.ScrubDays
	}
	s.Pools[p.Name] = &p
	return nil
}

// updateIntegrity takes the steps of an Update that concern checksums and scrubs. v is the caller's copy.
func (v *Volume) updateIntegrity(u *Update) {
	switch c := u.Checksums; {
	case c == nil:
	case v.Checksums.Salt == 0:
		v.Checksums, v.Scrub = *c, Scrub{}
	case c.Salt == v.Checksums.Salt:
		v.Checksums.Complete = c.Complete
	}
	if u.Scrub != nil {
		v.Scrub = *u.Scrub
		v.Damaged = v.Scrub.Lost > 0 || v.Damaged && !v.Scrub.Done
	}
}

// Errors counts the blocks of 4096 bytes that a LUN has failed to return, since it joined its pool.
type Errors struct {
	Checksum uint64 `json:"checksum,omitempty"` // it has returned wrong data
	Read     uint64 `json:"read,omitempty"`     // it has reported a medium error
	Last     int64  `json:"last,omitempty"`     // in Unix time
}

// Damage is what a node has found in a volume since its last report. It counts only in the volume's epoch: a node
// that has lost the volume, and does not know that yet, compares new data with old checksums.
type Damage struct {
	Volume ID            `json:"volume"`
	Epoch  uint64        `json:"epoch"`
	LUNs   map[ID]Errors `json:"luns,omitempty"`
	Lost   bool          `json:"lost,omitempty"` // a block has no sound copy
	// Unrepaired says that a reader has found it, which does not write. So the volume is scrubbed.
	Unrepaired bool `json:"unrepaired,omitempty"`
}

// Add adds other errors.
func (e Errors) Add(o Errors) Errors {
	return Errors{e.Checksum + o.Checksum, e.Read + o.Read, max(e.Last, o.Last)}
}

func (s *State) noteDamage(d *Damage) error {
	if v := s.Volumes[d.Volume]; v == nil || v.Epoch != d.Epoch {
		return fmt.Errorf("the volume: %w", ErrStale)
	}
	for id, more := range d.LUNs {
		if l := s.LUNs[id]; l != nil {
			s.editLUN(id).Errors = l.Errors.Add(more)
		}
	}
	if d.Lost {
		s.editVolume(d.Volume).Damaged = true
	} else if d.Unrepaired && s.Volumes[d.Volume].Scrub.Done {
		s.editVolume(d.Volume).Scrub = Scrub{}
	}
	return nil
}
