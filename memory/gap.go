package memory

// gapKind names a point at which an operation holds no lock, and any other may come between.
type gapKind uint8

const (
	gapUnmapped gapKind = iota // pages are Evicting, and not copied yet
	gapCopied                  // one is copied, and not committed yet
	gapMissed                  // ReadAt has found no frame
	gapSwapRead                // ReadAt has data from swap, and has not checked it yet
)

// gap lets a test run other operations at such a point.
func (pg *pager) gap(k gapKind) {
	if pg.onGap != nil {
		pg.onGap(k)
	}
}
