package console

import (
	"bytes"
	"time"
)

// strayTimeout is longer than any pause within typed or pasted text.
const strayTimeout = 500 * time.Millisecond

// strays tracks input meant for a guest that has stopped, at a moment it can choose, or that was
// not running at attach. Such input must not run as a command, so it is dropped until there is a
// pause.
type strays struct {
	last time.Time        // when the last key for a guest came
	wait <-chan time.Time // fires when the prompt may be due; nil: keys are Ringo's
}

// promptAfterGuest gives the prompt back once what was typed for a guest has ended.
func (k *Console) promptAfterGuest() {
	k.strays.wait = nil
	if left := strayTimeout - time.Since(k.strays.last); left > 0 {
		k.ahead = nil
		k.strays.wait = time.After(left)
		return
	}
	k.prompt()
	k.attachFirst()
}

// drop discards stray input.
func (k *Console) drop() {
	k.strays.last = time.Now()
	k.bell()
}

// dropStrays drops input up to the escape key, which shows the prompt at once, and returns how many
// bytes of p it consumed.
func (k *Console) dropStrays(p []byte) int {
	n := bytes.IndexByte(p, k.cfg.Escape)
	if n < 0 {
		k.drop()
		return len(p)
	}
	k.strays.last = time.Time{}
	k.promptAfterGuest()
	return n + 1
}
