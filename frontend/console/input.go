package console

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"runtime/debug"
	"strings"
	"time"

	"ringo/internal/panics"
)

// Bounds of the input.
const (
	readSize = 256
	// maxAhead is how much may be typed while a command runs or its output is
	// shown.
	maxAhead = 1024
	// screenful is how much may wait for the terminal before the escape key
	// ends it.
	screenful = 24 * columns
)

// readKeys reads keys on a goroutine of its own. The error of io.EOF is nil.
func readKeys(ctx context.Context, in io.Reader) (<-chan []byte, <-chan error) {
	keys, broken := make(chan []byte), make(chan error, 1)
	panics.Go(func() {
		for {
			p, err := read(in)
			if len(p) > 0 {
				select {
				case keys <- p:
				case <-ctx.Done():
					return
				}
			}
			if err != nil {
				if err == io.EOF {
					err = nil
				}
				broken <- err
				return
			}
		}
	})
	return keys, broken
}

// read is one Read. A panic in it is an error of this terminal alone.
func read(r io.Reader) (p []byte, err error) {
	defer func() {
		if v := recover(); v != nil {
			panics.Report(v)
			err = fmt.Errorf("reading failed inside Ringo: %v\n%s", v, debug.Stack())
		}
	}()
	p = make([]byte, readSize)
	n, err := r.Read(p)
	return p[:n], err
}

// input dispatches keys to the guest or the prompt. Any key may change the receiver.
func (k *Console) input(ctx context.Context, p []byte) {
	for len(p) > 0 {
		if k.view != nil && !k.view.nobody {
			n := k.guestInput(p)
			k.answers.follow(p[:n], time.Now())
			p = p[n:]
			continue
		}
		if k.strays.wait != nil {
			n := k.dropStrays(p)
			k.answers.follow(p[:n], time.Now())
			p = p[n:]
			continue
		}
		for _, b := range k.answers.drop(p, time.Now()) {
			k.key(ctx, b)
		}
		return
	}
}

// key handles a key for Ringo. While a command or output is pending, only interrupt keys act at
// once.
func (k *Console) key(ctx context.Context, b byte) {
	switch {
	case b == k.cfg.Escape && k.view != nil:
		k.detach()
	case b == byte(keyCtrlC) && k.job != nil:
		k.cancelJob()
	case b == byte(keyCtrlC), b == k.cfg.Escape && len(k.out.waiting) > screenful:
		k.interrupt(ctx)
	case k.view != nil || k.strays.wait != nil:
		k.drop() // it was typed for a guest that is not there
	case k.job == nil && len(k.ahead) == 0 && len(k.out.waiting) == 0:
		k.promptInput(ctx, b)
	case len(k.ahead) < maxAhead:
		k.ahead = append(k.ahead, b)
	default:
		k.bell()
	}
}

// interrupt ends what is being shown.
func (k *Console) interrupt(ctx context.Context) {
	k.ahead = nil
	k.out.cut()
	if k.view != nil {
		k.detach()
		return
	}
	k.promptInput(ctx, byte(keyCtrlC))
}

// promptInput takes one key at the prompt.
func (k *Console) promptInput(ctx context.Context, b byte) {
	if k.strayFeed(b) || b == k.cfg.Escape {
		return
	}
	if k.secret != nil {
		k.secretInput(ctx, b)
		return
	}
	line, done := k.editor.press(b)
	k.out.raw(k.editor.flush())
	if done {
		k.cr = b == byte(keyReturn)
		k.start(ctx, strings.Fields(line))
	}
}

// strayFeed reports whether b is the line feed that some terminals send after
// Return, which was taken already.
func (k *Console) strayFeed(b byte) bool {
	cr := k.cr
	k.cr = false
	return cr && b == byte(keyLineFeed)
}

// guestInput sends input to the attached guest, up to the escape key, and returns how many bytes of
// p it consumed.
func (k *Console) guestInput(p []byte) int {
	if k.strayFeed(p[0]) {
		return 1
	}
	n := bytes.IndexByte(p, k.cfg.Escape)
	typed := p
	if n >= 0 {
		typed = p[:n]
	}
	if k.view.vm.Terminal().Type(typed) < len(typed) {
		k.bell()
	}
	if n < 0 {
		k.strays.last = time.Now()
		return len(p)
	}
	k.detach()
	return n + 1
}

// guestAhead sends a guest the input typed before it was attached. If it is not running, the input
// is dropped.
func (k *Console) guestAhead() {
	for len(k.ahead) > 0 && k.view != nil && !k.view.nobody {
		k.ahead = k.ahead[k.guestInput(k.ahead):]
	}
	if k.view != nil {
		k.ahead = nil
	}
}
