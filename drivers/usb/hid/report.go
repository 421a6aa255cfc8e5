package hid

import (
	"slices"

	"ringo/drivers/keys"
)

const (
	// reportLength is the length of a boot protocol report: modifiers, a reserved byte, and the keys that are down.
	reportLength = 8
	firstKey     = 2
	// lastError is the highest of the numbers that stand for no key, but for trouble: too
	// many are down to tell which.
	lastError = 3
)

// board makes text of reports.
type board struct {
	keys.Board
	modifiers uint8
	down      []keys.Key // no modifiers
	repeating keys.Key   // the last that went down and types something
}

// take takes a report and gives what each key types that went down since the last one.
func (b *board) take(report []byte) (typed []string) {
	if len(report) < reportLength {
		return nil
	}
	for i := range keys.Key(8) {
		if is, was := report[0]>>i&1 != 0, b.modifiers>>i&1 != 0; is && !was {
			b.Press(keys.LeftControl + i)
		} else if was && !is {
			b.Release(keys.LeftControl + i)
		}
	}
	b.modifiers = report[0]
	var down []keys.Key
	for _, k := range report[firstKey:reportLength] {
		if k != 0 && k <= lastError {
			return nil
		}
		if k := keys.Key(k); k != keys.None && k < keys.LeftControl && !slices.Contains(down, k) {
			down = append(down, k)
		}
	}
	for _, k := range b.down {
		if !slices.Contains(down, k) {
			b.Release(k)
		}
	}
	if !slices.Contains(down, b.repeating) {
		b.repeating = keys.None
	}
	for _, k := range down {
		if slices.Contains(b.down, k) {
			continue
		}
		if s := b.Press(k); s != "" {
			typed = append(typed, s)
			b.repeating = k
		}
	}
	b.down = down
	return typed
}
