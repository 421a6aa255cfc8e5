package keystroke

import (
	_ "embed"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
)

// A Stroke is keys that are pressed in this order, and released in the opposite one. Each is a scan code of set 1, with
// 0xE000 added for an extended one.
type Stroke []uint16

//go:embed layouts.json
var layoutsFile []byte

// Layout says which keys type a character in a guest.
type Layout struct {
	Label string
	// Plain and Shift have one character for each entry of characterKeys. A space means none.
	Plain, Shift string
	// AltGr has pairs of a key's plain character and the one with AltGr.
	AltGr string
	// Dead has the characters that appear only after a space is typed.
	Dead, DeadOnWindows string
}

var layouts = sync.OnceValue(func() (all map[string]Layout) {
	if err := json.Unmarshal(layoutsFile, &all); err != nil {
		panic(err)
	}
	return all
})

// characterKeys are the keys that have characters, row by row.
var characterKeys = slices.Concat(
	[]uint16{0x29}, span(0x02, 0x0D),
	span(0x10, 0x1B),
	span(0x1E, 0x28), []uint16{0x2B},
	[]uint16{0x56}, span(0x2C, 0x35),
)

func span(first, last uint16) (codes []uint16) {
	for code := first; code <= last; code++ {
		codes = append(codes, code)
	}
	return codes
}

// LayoutOf returns a layout by its name in a VM's definition. Windows has other dead keys in some.
func LayoutOf(name string, windows bool) (Layout, error) {
	l, ok := layouts()[name]
	if !ok {
		return l, fmt.Errorf("found %q, expected one of %s", name, strings.Join(slices.Sorted(maps.Keys(layouts())), ", "))
	}
	if windows && l.DeadOnWindows != "" {
		l.Dead = l.DeadOnWindows
	}
	return l, nil
}

// Text returns the strokes that type a text. Its error gives the place of a character and not the character, since the
// text may be a password.
func (l Layout) Text(text string) (all []Stroke, err error) {
	for i, c := range []rune(strings.ReplaceAll(text, "\r\n", "\n")) {
		stroke := l.strokeOf(c)
		if stroke == nil {
			return nil, fmt.Errorf("the layout %s has no key for character %d", l.Label, i+1)
		}
		all = append(all, stroke)
		if strings.ContainsRune(l.Dead, c) {
			all = append(all, Stroke{space})
		}
	}
	return all, nil
}

// strokeOf returns nil if the layout lacks the character.
func (l Layout) strokeOf(c rune) Stroke {
	switch c {
	case ' ':
		return Stroke{space}
	case '\n':
		return Stroke{enter}
	case '\t':
		return Stroke{tab}
	}
	for pair := range slices.Chunk([]rune(l.AltGr), 2) {
		if pair[1] == c {
			return append(Stroke{altGr}, l.withoutAltGr(pair[0])...)
		}
	}
	return l.withoutAltGr(c)
}

func (l Layout) withoutAltGr(c rune) Stroke {
	if i := slices.Index([]rune(l.Plain), c); i >= 0 {
		return Stroke{characterKeys[i]}
	}
	if i := slices.Index([]rune(l.Shift), c); i >= 0 {
		return Stroke{shift, characterKeys[i]}
	}
	return nil
}
