package keystroke

import (
	"fmt"
	"strings"
)

const (
	tab   = 0x0F
	enter = 0x1C
	shift = 0x2A
	space = 0x39
	altGr = 0xE038
)

// named has the keys without a character. It also knows QEMU's spellings, which scripts for Proxmox use.
var named = map[string]uint16{
	"ctrl": 0x1D, "alt": 0x38, "altgr": altGr, "shift": shift, "win": 0xE05B, "menu": 0xE05D,
	"enter": enter, "esc": 0x01, "tab": tab, "space": space, "backspace": 0x0E,
	"insert": 0xE052, "delete": 0xE053, "home": 0xE047, "end": 0xE04F, "pageup": 0xE049, "pagedown": 0xE051,
	"up": 0xE048, "down": 0xE050, "left": 0xE04B, "right": 0xE04D,
	"print": 0xE037, "sysrq": 0x54, "pause": 0xE11D, "capslock": 0x3A, "numlock": 0x45, "scrolllock": 0x46,
	"f1": 0x3B, "f2": 0x3C, "f3": 0x3D, "f4": 0x3E, "f5": 0x3F, "f6": 0x40,
	"f7": 0x41, "f8": 0x42, "f9": 0x43, "f10": 0x44, "f11": 0x57, "f12": 0x58,

	"ret": enter, "spc": space, "del": 0xE053, "pgup": 0xE049, "pgdn": 0xE051, "meta_l": 0xE05B, "alt_r": altGr,
}

// maxTogether is the most keys of a combination.
const maxTogether = 6

// Combination returns the stroke for names of keys with dashes between them, such as ctrl-alt-delete. A character
// names the key that has it in this layout, and "minus" stands for the dash.
func (l Layout) Combination(text string) (Stroke, error) {
	var stroke Stroke
	for name := range strings.SplitSeq(strings.ToLower(text), "-") {
		keys := l.keysOf(name)
		if keys == nil {
			return nil, fmt.Errorf("there is no key %.20q; expected characters, or keys such as ctrl, alt, shift, win, enter, esc, delete, up or f8, with dashes between them", name)
		}
		stroke = append(stroke, keys...)
		if len(stroke) > maxTogether {
			return nil, fmt.Errorf("at most %d keys can be pressed together", maxTogether)
		}
	}
	return stroke, nil
}

func (l Layout) keysOf(name string) Stroke {
	if code, ok := named[name]; ok {
		return Stroke{code}
	}
	if name == "minus" {
		name = "-"
	}
	if characters := []rune(name); len(characters) == 1 {
		return l.strokeOf(characters[0])
	}
	return nil
}
