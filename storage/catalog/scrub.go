package catalog

import (
	"cmp"
	"fmt"
)

// Everything in this file needs level 0.4.

// Checksums describes a volume's data checksums. The zero value means that the volume has none.
type Checksums struct {
	Salt uint64 `json:"salt"` // random, and never 0
	// Base and Slabs are 0 unless the volume got its checksums later. Base is how many bytes its private pool could use
	// at that time. The checksums of those bytes are stored behind them, so the legs must never become shorter than
	// Slabs.
	Base  uint64 `json:"base,omitempty"`
	Slabs uint32 `json:"slabs,omitempty"`
	// Complete says that each block in use has a checksum. For a volume that got its checksums later, a scrub sets it.
	Complete bool `json:"complete,omitempty"`
}

// Integrity holds a pool's settings for checksums and scrubs, and the state of its last scrub.
type Integrity struct {
	// NoChecksums stops giving checksums to volumes. Volumes that have them keep them.
	NoChecksums bool `json:"noChecksums,omitempty"`
	// ScrubDays is the interval between two scrubs. 0 means DefaultScrubDays, and a negative value means never.
	ScrubDays int `json:"scrubDays,omitempty"`

	Round   uint64 `json:"round,omitempty"` // counts the scrubs
	Began   int64  `json:"began,omitempty"` // Unix time of the last scrub's start, or of the pool's creation
	Stopped bool   `json:"stopped,omitempty"`
}

// DefaultScrubDays is the interval between two scrubs unless the pool sets another.
const DefaultScrubDays = 30

// Interval returns the days between two scrubs, or 0 if scrubs do not start automatically.
func (i Integrity) Interval() int { return max(cmp.Or(i.ScrubDays, DefaultScrubDays), 0) }

// Scrub holds the progress of a volume's last scrub, and counts the damaged blocks of 4096 bytes that it has found.
type Scrub struct {
	Round  uint64 `json:"round,omitempty"`  // the pool's Integrity.Round at the last report
	Offset uint64 `json:"offset,omitempty"` // where the scrub resumes, in the volume's private pool
	Done   bool   `json:"done,omitempty"`
	Ended  int64  `json:"ended,omitempty"` // in Unix time; 0 for a volume that is newer than the round

	Repaired  uint64 `json:"repaired,omitempty"`
	Lost      uint64 `json:"lost,omitempty"`      // no leg has a sound copy
	Differing uint64 `json:"differing,omitempty"` // the legs differ, and there is no checksum to choose by
}

// AwaitsScrub reports whether the pool's last scrub has yet to finish a volume.
func (p *Pool) AwaitsScrub(v *Volume) bool {
	return v.Listed() && !v.Incomplete && (!v.Scrub.Done || v.Scrub.Round < p.Integrity.Round)
}

// SetIntegrity changes a pool's Integrity. A field that is nil stays as it is.
type SetIntegrity struct {
	Pool string `json:"pool"`

	NoChecksums *bool `json:"noChecksums,omitempty"`
	ScrubDays   *int  `json:"scrubDays,omitempty"`
	// Start, a Unix time, begins the next scrub. Stop pauses the current scrub, and Resume continues it. All three are
	// refused unless Round is the pool's current round, so two nodes cannot both start a scrub.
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

// updateIntegrity applies the parts of an Update that concern checksums and scrubs. v is the caller's copy.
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

// Errors counts the blocks of 4096 bytes that a LUN has failed to return correctly since it joined its pool.
type Errors struct {
	Checksum uint64 `json:"checksum,omitempty"` // it has returned wrong data
	Read     uint64 `json:"read,omitempty"`     // it has reported a medium error
	Last     int64  `json:"last,omitempty"`     // in Unix time
}

// Damage is what a node has found in a volume since its last report. The catalog refuses a report of an earlier epoch:
// a node that has lost the volume without knowing it compares new data with old checksums, and sees damage where there
// is none.
type Damage struct {
	Volume ID            `json:"volume"`
	Epoch  uint64        `json:"epoch"`
	LUNs   map[ID]Errors `json:"luns,omitempty"`
	Lost   bool          `json:"lost,omitempty"` // a block has no sound copy
	// Unrepaired says that a reader found the damage. Readers do not write, so the report schedules a scrub.
	Unrepaired bool `json:"unrepaired,omitempty"`
}

// Add returns the sum of two counts, with the later of their times.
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
