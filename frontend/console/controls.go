package console

import "ringo/frontend/tty"

// Controls by the names that are used all over this package.
const (
	esc = tty.ESC
	bel = tty.BEL
	st  = tty.ST

	c1First    = tty.C1First
	c1Last     = tty.C1Last
	c1ToEscape = tty.C1ToEscape

	abort            = tty.Abort
	restoreFunctions = tty.RestoreFunctions
)
