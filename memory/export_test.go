package memory

// Gap is a gapKind.
type Gap = gapKind

const (
	GapUnmapped = gapUnmapped
	GapCopied   = gapCopied
	GapMissed   = gapMissed
	GapSwapRead = gapSwapRead
)

// OnGap sets what runs wherever an operation holds no lock.
func (s *Space) OnGap(f func(Gap)) { s.pager.onGap = f }

// ForgetFresh acts as if a second had passed.
func (s *Space) ForgetFresh() { s.pager.made = s.pager.made.Add(-2 * freshPeriod) }

// LockChunk holds up whatever looks at the chunk of g.
func (s *Space) LockChunk(g GPA) (unlock func()) {
	c := s.slots.find(g).chunk(g)
	c.mu.Lock()
	return c.mu.Unlock
}
