package mirror

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/clusterpool/checksum"
	"ringo/storage/faulty"
	"ringo/storage/ram"
)

// probed is the offset of the block that a scenario describes.
const probed = checksum.Block

// Copies of a block that are no content. Both deliver the right bytes with their error, as a real disk may.
const (
	badSector = '?' // until it is written
	deadLeg   = '!' // it fails all reads
)

// flawed is a leg's data with a flaw at the probed block.
type flawed struct {
	block.Disk
	flaw     byte
	readOnly bool
}

func (d *flawed) Submit(_ int, batch []*block.Request) {
	for _, r := range batch {
		if d.readOnly && r.Op == block.Write {
			r.Finish(block.ErrGone, false)
			continue
		}
		err := block.Do(d.Disk, &block.Request{Op: r.Op, Offset: r.Offset, Length: r.Length, Pieces: r.Pieces})
		switch hits := r.Offset < probed+checksum.Block && r.Offset+r.Length > probed; {
		case d.flaw == deadLeg && r.Op == block.Read:
			err = block.ErrGone
		case d.flaw == badSector && hits && r.Op == block.Read:
			err = block.ErrMedium
		case d.flaw == badSector && hits:
			d.flaw = 0
		}
		r.Finish(err, false)
	}
}

// oneBlockJudge has the probed block as metadata, in which b is damaged.
type oneBlockJudge struct{}

func (oneBlockJudge) Next(offset uint64) (start, end uint64) {
	if offset < probed+checksum.Block {
		return probed, probed + checksum.Block
	}
	return size, 2 * size
}

func (oneBlockJudge) Rank(_ uint64, block []byte) uint64 {
	return map[bool]uint64{true: 1}[block[0] != 'b']
}

// scenario is a mirror whose legs have chosen copies of one block.
type scenario struct {
	*Mirror
	copies []*copyOf
	blamed []byte // for each leg: w for wrong data, u for unreadable, or -
	losses int
}

func filledBlock(b byte) []byte { return bytes.Repeat([]byte{b}, checksum.Block) }

// newScenario takes a letter for each leg, the nearest first. By default the checksum matches a, and these words
// change the defaults:
//
//	unknown, unverified  the checksum has that value
//	none                 the mirror has no checksums
//	complete             each block in use should have one
//	crashed              the region is unequal
//	stale                the last leg is being resynced
//	skipped              a copy has left the block out, so that only the last leg has it
//	metadata             the Judge ranks the block
//	reader, refused      the mirror is not tracking, or the owner allows no repair
//	read-only            the legs fail writes, and none may be dropped
func newScenario(t *testing.T, legs, options string) *scenario {
	has := func(word string) bool { return strings.Contains(options, word) }
	s := &scenario{blamed: bytes.Repeat([]byte{'-'}, len(legs))}
	for i, b := range []byte(legs) {
		c := newCopy()
		d := &flawed{Disk: c.Data, readOnly: has("read-only")}
		if b < 'a' {
			d.flaw, b = b, 'a'
		}
		copy(c.data[probed:], filledBlock(b))
		c.ID, c.Data, c.Sums = uint32(i), d, ram.NewBytes(make([]byte, checksum.SegmentSize), false)
		s.copies = append(s.copies, c)
	}
	s.Mirror = tracking(t, s.copies...)
	s.c.Drop = func(_ *Leg, cause error) error { return cause }
	s.c.Lost, s.c.StoreBadRanges = func(error) { s.losses++ }, func() error { return nil }
	s.c.Repair = func(l *Leg, cause error) bool {
		d := cause.(*DamageError)
		s.blamed[l.ID] = map[[2]uint64]byte{{1, 0}: 'w', {0, 1}: 'u'}[[2]uint64{d.Wrong, d.Unreadable}]
		return !has("refused")
	}
	if !has("none") {
		s.UseChecksums(1, has("complete"))
		c := s.checksums.Load()
		c.record(probed, filledBlock('a'))
		if has("unknown") {
			c.table.Record(1, []checksum.Sum{checksum.Unknown})
		} else if has("unverified") {
			c.table.Record(1, []checksum.Sum{checksum.Unverified})
		}
		require.NoError(t, s.StoreChecksums())
	}
	last := &s.copies[len(legs)-1].Leg
	if has("stale") {
		s.Attach(last, false)
	}
	if has("skipped") {
		s.SetBadRanges([]BadRange{{probed, checksum.Block, last.ID}})
	}
	if has("crashed") {
		s.unequal.addRegion(probed / region)
	}
	if has("metadata") {
		s.c.Judge = oneBlockJudge{}
	}
	s.tracking.Store(!has("reader"))
	return s
}

// letters returns what the legs have, in the form that newScenario takes.
func (s *scenario) letters() (all string) {
	for _, c := range s.copies {
		if flaw := c.Data.(*flawed).flaw; flaw != 0 {
			all += string(flaw)
		} else {
			all += string(c.data[probed])
		}
	}
	return all
}

// sum names the block's checksum.
func (s *scenario) sum(t *testing.T) string {
	c, sums := s.checksums.Load(), make([]checksum.Sum, 1)
	if c == nil {
		return "none"
	}
	require.NoError(t, c.withSegment(0, func(segment *checksum.Segment) error {
		defer c.table.LookupIn(1, sums, segment)
		return s.readSegment(c, 0, segment, false)
	}))
	return map[checksum.Sum]string{
		checksum.Unknown: "unknown", checksum.Unverified: "unverified", c.table.Of(1, filledBlock('a')): "a", c.table.Of(1, filledBlock('b')): "b",
	}[sums[0]]
}

var (
	sound     = Findings{}
	repaired  = Findings{Repaired: 1}
	lost      = Findings{Lost: 1}
	differing = Findings{Differing: 1}
)

func TestScrubChoosesTheRightCopy(t *testing.T) {
	for _, c := range []struct {
		legs, options      string
		found              Findings
		after, blamed, sum string
	}{
		{"aa", "", sound, "aa", "--", "a"},
		{"ab", "", repaired, "aa", "-w", "a"},
		{"bba", "", repaired, "aaa", "ww-", "a"},
		{"?a", "", repaired, "aa", "u-", "a"},
		{"a?", "", repaired, "aa", "-u", "a"},
		{"!a", "", sound, "!a", "--", "a"},
		{"b!a", "", repaired, "a!a", "w--", "a"},
		{"a!", "", sound, "a!", "--", "a"},
		{"bb", "", lost, "bb", "ww", "a"},
		{"b?", "", lost, "b?", "wu", "a"},
		{"!b", "", lost, "!b", "-w", "a"},
		{"??", "", lost, "??", "uu", "a"},
		{"ba", "unused", sound, "ba", "--", "a"},
		{"bb", "unused", sound, "bb", "--", "a"},
		{"ba", "reader", repaired, "ba", "w-", "a"},
		{"ba", "refused", repaired, "ba", "w-", "a"},
		{"ba", "stale", repaired, "aa", "w-", "a"},
		{"ab", "stale", sound, "ab", "--", "a"},
		{"bb", "stale", lost, "bb", "w-", "a"},
		{"ba", "skipped", sound, "aa", "--", "a"},
		{"b?", "skipped unknown", lost, "b?", "-u", "unknown"},

		{"ba", "crashed", sound, "aa", "--", "a"},
		{"bc", "crashed", sound, "bb", "--", "b"},
		{"ba", "crashed stale", sound, "bb", "--", "b"},
		{"bc", "crashed reader", sound, "bc", "--", "a"},
		{"??", "crashed", lost, "??", "uu", "unverified"},
		{"bc", "crashed none", sound, "bb", "--", "none"},
		{"??", "crashed none", lost, "??", "uu", "none"},

		{"a", "unknown", sound, "a", "-", "a"},
		{"?b", "unknown", repaired, "bb", "u-", "b"},
		{"baa", "unknown", repaired, "aaa", "w--", "a"},
		{"ab", "unknown", differing, "ab", "--", "unknown"},
		{"ab?", "unknown", differing, "ab?", "---", "unknown"},
		{"aba", "unknown stale", differing, "aba", "---", "unknown"},
		{"ab", "unknown unused", sound, "ab", "--", "unknown"},
		{"a", "unknown complete", lost, "a", "w", "unknown"},
		{"ab", "unknown complete", lost, "ab", "ww", "unknown"},
		{"aa", "unknown complete", sound, "aa", "--", "a"},
		{"a", "unverified complete", sound, "a", "-", "a"},
		{"ab", "none", differing, "ab", "--", "none"},
		{"baa", "none", repaired, "aaa", "w--", "none"},

		{"bba", "metadata", repaired, "aaa", "ww-", "a"},
		{"abb", "metadata", repaired, "aaa", "-ww", "a"},
		{"ba", "metadata none", repaired, "aa", "w-", "none"},
		{"?c", "metadata", repaired, "cc", "u-", "a"},
		{"ca", "metadata", sound, "ca", "--", "a"},
	} {
		t.Run(c.legs+" "+c.options, func(t *testing.T) {
			s := newScenario(t, c.legs, c.options)
			found, err := s.Scrub(probed, checksum.Block, func(uint64) bool { return !strings.Contains(c.options, "unused") })
			require.NoError(t, err)
			require.Equal(t, c.found, found)
			require.Equal(t, []string{c.after, c.blamed, c.sum}, []string{s.letters(), string(s.blamed), s.sum(t)})
			require.EqualValues(t, c.found.Lost, s.losses)
			if c.found == sound && c.legs != c.after {
				require.Empty(t, s.BadRanges())
			}
		})
	}
}

func TestScrubFailsUnlessItHasReadAndRepaired(t *testing.T) {
	for _, c := range [][2]string{{"!!", ""}, {"!a", "stale"}, {"ba", "read-only"}} {
		_, err := newScenario(t, c[0], c[1]).Scrub(probed, checksum.Block, func(uint64) bool { return true })
		require.ErrorIs(t, err, block.ErrGone, c)
	}
}

func TestReadReturnsASoundCopyOrFails(t *testing.T) {
	for _, c := range []struct {
		legs, options string
		want          byte
		after         string
		err           error
	}{
		{"ab", "", 'a', "ab", nil},
		{"ba", "", 'a', "aa", nil},
		{"?a", "", 'a', "aa", nil},
		{"!a", "", 'a', "!a", nil},
		{"ba", "read-only", 'a', "ba", nil},
		{"ab", "crashed", 'a', "aa", nil},
		{"ba", "skipped unknown", 'a', "aa", nil},
		{"ba", "unknown", 'b', "ba", nil},
		{"bb", "", 0, "bb", ErrChecksum},
		{"a", "unknown complete", 0, "a", ErrChecksum},
		{"??", "", 0, "??", block.ErrMedium},
		{"!!", "", 0, "!!", block.ErrGone},
		{"bc", "crashed read-only", 0, "bc", block.ErrGone}, // the next read might return c
	} {
		for _, length := range []int{512, checksum.Block} {
			for _, cached := range []bool{false, true} {
				t.Run(fmt.Sprint(c.legs, " ", c.options, " ", length, " ", cached), func(t *testing.T) {
					s, got := newScenario(t, c.legs, c.options), make([]byte, length)
					s.c.Lost = nil
					if cached {
						s.sum(t)
					}
					require.ErrorIs(t, block.ReadAt(s, got, probed), c.err)
					require.True(t, c.err != nil || bytes.Equal(filledBlock(c.want)[:length], got), "it has read %c", got[0])
					require.Equal(t, c.after, s.letters())
				})
			}
		}
	}
}

func TestResyncCopiesTheBestCopy(t *testing.T) {
	for _, c := range []struct {
		legs, options, after string // the last leg is resynced
		err                  error
	}{
		{"bac", "", "aaa", nil},
		{"bac", "refused", "baa", nil},
		{"bbc", "", "bbb", nil},
		{"!!c", "crashed", "!!c", block.ErrGone},
		{"bac", "metadata", "baa", nil},
		{"??c", "", "??c", block.ErrMedium},
		{"!!c", "", "!!c", block.ErrGone},
	} {
		s := newScenario(t, c.legs, c.options+" stale")
		s.SetErrorPolicy(ErrorPolicy{Holds: func(uint64) bool { return true }})
		require.ErrorIs(t, s.Resync(&s.copies[2].Leg, size, true, atOnce), c.err, c)
		require.Equal(t, c.after, s.letters(), c)
	}
}

func TestEachDamagedBlockIsRepairedFromItsOwnSource(t *testing.T) {
	a, b := newCopy(), newCopy()
	m, reports := verifying(t, a, b), map[*Leg]DamageError{}
	m.c.Repair = func(l *Leg, cause error) bool {
		d, _ := errors.AsType[*DamageError](cause)
		reports[l] = *d
		return true
	}
	for number, l := range []*copyOf{1: a, 2: a, 3: b, 4: a, 6: a} {
		if l != nil {
			l.data[number*checksum.Block] = 1
		}
	}
	_, err := m.Scrub(0, size, func(uint64) bool { return true })
	require.NoError(t, err)
	require.True(t, bytes.Equal(make([]byte, size), a.data) && bytes.Equal(a.data, b.data))
	require.Equal(t, map[*Leg]DamageError{&a.Leg: {checksum.Block, 4, 0, ErrChecksum}, &b.Leg: {3 * checksum.Block, 1, 0, ErrChecksum}}, reports)
}

func TestADamagedBlockIsNotCopiedIfTheComparisonFails(t *testing.T) {
	s := newScenario(t, "ba", "")
	s.sum(t) // the nearest copy is verified from the cache
	s.SetErrorPolicy(ErrorPolicy{Holds: func(uint64) bool { return true }})
	s.copies[1].Data.(*flawed).flaw = deadLeg
	for _, c := range s.copies {
		c.Sums = &flawed{Disk: c.Sums, flaw: deadLeg}
	}
	err := s.copyVerified(s.checksums.Load(), make([]byte, checksum.Block), probed, func(block.Request, *Leg) error { return nil })
	require.ErrorIs(t, err, block.ErrGone)
}

// A leg is removed as soon as its successor is current. A read that it has not answered by then must not fail.
func TestAReadOutlastsTheReplacementOfItsLeg(t *testing.T) {
	replaceAtFirstRead := func(s *scenario, d *block.Disk) {
		*d = &faulty.Injector{Disk: *d, Before: func(*block.Request) error {
			s.Attach(&s.copies[1].Leg, true)
			s.Detach(&s.copies[0].Leg)
			return block.ErrGone
		}}
	}
	t.Run("data", func(t *testing.T) {
		s := newScenario(t, "aa", "stale")
		replaceAtFirstRead(s, &s.copies[0].Data)
		r := reconciliation{Mirror: s.Mirror, sums: s.checksums.Load(), buffer: make([]byte, checksum.Block), offset: probed}
		require.NoError(t, r.run())
		require.Equal(t, filledBlock('a'), r.buffer)
	})
	t.Run("checksums", func(t *testing.T) {
		s := newScenario(t, "aa", "stale")
		replaceAtFirstRead(s, &s.copies[0].Sums)
		require.NoError(t, s.readSegment(s.checksums.Load(), 0, new(checksum.Segment), true))
	})
}
