package rfb

import (
	"slices"
	"strings"
)

type noInput struct{}

func (noInput) Key(uint16, bool)                       {}
func (noInput) Pointer(_, _, _, _ int, _ uint8, _ int) {}

// Scan codes.
const (
	extended   = 0xE000
	leftShift  = 0x2A
	rightShift = 0x36
	space      = 0x39
	pause      = 0xE11D
)

// shortcutKeys are Ctrl, Alt and the Windows keys.
var shortcutKeys = []uint16{0x1D, 0xE01D, 0x38, 0xE038, 0xE05B, 0xE05C}

// In a QEMU Extended Key Event, bit 7 stands for the prefix E0H.
const (
	keycodeExtended = 0x80
	keycodePause    = 0xC6
)

// usLayout is the rows of a US keyboard, each with the scan code of its first key.
var usLayout = []struct {
	first          uint16
	plain, shifted string
}{
	{0x02, "1234567890-=", "!@#$%^&*()_+"},
	{0x10, "qwertyuiop[]", "QWERTYUIOP{}"},
	{0x1E, "asdfghjkl;'`", `ASDFGHJKL:"~`},
	{0x2B, `\zxcvbnm,./`, "|ZXCVBNM<>?"},
}

// functionKeys maps the keysyms that are no characters of usLayout. Caps Lock is left out: the
// keysym of a letter has its case already.
var functionKeys = map[uint32]uint16{
	' ': space, 0xFF08: 0x0E, 0xFF09: 0x0F, 0xFE20: 0x0F, 0xFF0D: 0x1C, 0xFF1B: 0x01, // BackSpace, Tab, Left Tab, Return, Escape
	0xFF13: pause, 0xFF14: 0x46, 0xFF15: 0x54, 0xFF61: 0xE037, 0xFF6B: 0xE046, // Pause, Scroll Lock, SysRq, Print, Break
	0xFF50: 0xE047, 0xFF57: 0xE04F, 0xFF55: 0xE049, 0xFF56: 0xE051, // Home, End, Page Up, Page Down
	0xFF51: 0xE04B, 0xFF52: 0xE048, 0xFF53: 0xE04D, 0xFF54: 0xE050, // Left, Up, Right, Down
	0xFF63: 0xE052, 0xFFFF: 0xE053, 0xFF67: 0xE05D, 0xFF7F: 0x45, // Insert, Delete, Menu, Num Lock
	// F1 to F12
	0xFFBE: 0x3B, 0xFFBF: 0x3C, 0xFFC0: 0x3D, 0xFFC1: 0x3E, 0xFFC2: 0x3F, 0xFFC3: 0x40,
	0xFFC4: 0x41, 0xFFC5: 0x42, 0xFFC6: 0x43, 0xFFC7: 0x44, 0xFFC8: 0x57, 0xFFC9: 0x58,
	// Shift, Control, Meta, Alt and Super, left and right
	0xFFE1: leftShift, 0xFFE2: rightShift, 0xFFE3: 0x1D, 0xFFE4: 0xE01D, 0xFFE7: 0x38, 0xFFE8: 0xE038,
	0xFFE9: 0x38, 0xFFEA: 0xE038, 0xFFEB: 0xE05B, 0xFFEC: 0xE05C,
	// The keypad: Enter and the operators, 0 to 9, and the same keys without Num Lock
	0xFF8D: 0xE01C, 0xFFAA: 0x37, 0xFFAB: 0x4E, 0xFFAC: 0x53, 0xFFAD: 0x4A, 0xFFAE: 0x53, 0xFFAF: 0xE035,
	0xFFB0: 0x52, 0xFFB1: 0x4F, 0xFFB2: 0x50, 0xFFB3: 0x51, 0xFFB4: 0x4B, 0xFFB5: 0x4C, 0xFFB6: 0x4D, 0xFFB7: 0x47, 0xFFB8: 0x48, 0xFFB9: 0x49,
	0xFF9E: 0x52, 0xFF9C: 0x4F, 0xFF99: 0x50, 0xFF9B: 0x51, 0xFF96: 0x4B, 0xFF9D: 0x4C, 0xFF98: 0x4D, 0xFF95: 0x47, 0xFF97: 0x48, 0xFF9A: 0x49,
	0xFF9F: 0x53,
}

// keyboard makes scan codes of a viewer's key events.
type keyboard struct {
	input Input
	held  []uint16 // in the order in which they were pressed
}

// key passes on a press, also a repeated one, or the release of a key that is held.
func (k *keyboard) key(code uint16, down bool) {
	switch i := slices.Index(k.held, code); {
	case down && i < 0:
		k.held = append(k.held, code)
	case !down && i < 0:
		return
	case !down:
		k.held = slices.Delete(k.held, i, i+1)
	}
	k.input.Key(code, down)
}

func (k *keyboard) holds(code uint16) bool { return slices.Contains(k.held, code) }

func (k *keyboard) release() {
	for len(k.held) > 0 {
		k.key(k.held[len(k.held)-1], false)
	}
}

// extended serves an event that names the physical key, so that the guest's layout applies.
func (k *keyboard) extended(keysym, keycode uint32, down bool) {
	switch {
	case keycode == 0 || keycode == keycodeExtended || keycode > 0xFF:
		k.keysym(keysym, down)
	case keycode == keycodePause:
		k.key(pause, down)
	case keycode&keycodeExtended != 0:
		k.key(extended|uint16(keycode&^keycodeExtended), down)
	default:
		k.key(uint16(keycode), down)
	}
}

// keysym serves an event that names a character, as if the guest had a US layout.
func (k *keyboard) keysym(keysym uint32, down bool) {
	if code, ok := functionKeys[keysym]; ok {
		k.key(code, down)
		return
	}
	for _, row := range usLayout {
		if i := strings.IndexByte(row.plain+row.shifted, byte(keysym)); i >= 0 && keysym < 0x80 {
			k.character(row.first+uint16(i%len(row.plain)), i >= len(row.plain), down)
		}
	}
}

// character presses a key with or without Shift, whatever the viewer holds: its own layout may
// need Shift for other characters.
func (k *keyboard) character(code uint16, shifted, down bool) {
	var toggled []uint16
	switch {
	case !down || slices.ContainsFunc(shortcutKeys, k.holds):
	case shifted && !k.holds(leftShift) && !k.holds(rightShift):
		toggled = []uint16{leftShift}
	case !shifted:
		toggled = slices.DeleteFunc([]uint16{leftShift, rightShift}, func(c uint16) bool { return !k.holds(c) })
	}
	for _, shift := range toggled {
		k.input.Key(shift, shifted)
	}
	k.key(code, down)
	for _, shift := range toggled {
		k.input.Key(shift, !shifted)
	}
}

// pointer passes on a viewer's pointer events.
type pointer struct {
	input               Input
	x, y, width, height int
	mask                uint8
}

func (p *pointer) event(x, y int, mask uint8) {
	if p.width == 0 || p.height == 0 {
		return
	}
	pressed, wheel := mask&^p.mask, 0
	if pressed&maskWheelUp != 0 {
		wheel++
	}
	if pressed&maskWheelDown != 0 {
		wheel--
	}
	p.x, p.y, p.mask = min(x, p.width-1), min(y, p.height-1), mask
	p.input.Pointer(p.x, p.y, p.width, p.height, swapButtons(mask), wheel)
}

func (p *pointer) release() {
	if swapButtons(p.mask) != 0 {
		p.event(p.x, p.y, 0)
	}
}

// swapButtons converts a button mask between the order of an RFB pointer event
// and the order of an Input. It works in both directions.
func swapButtons(b uint8) uint8 { return b&maskLeft | b&maskMiddle<<1 | b&maskRight>>1 }
