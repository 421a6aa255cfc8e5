package keys

// Key is a key by its number in the HID Usage Tables.
type Key uint8

// Keys that are no text, and the ends of the keypad's digits.
const (
	None         Key = 0x00
	CapsLock     Key = 0x39
	NumLock      Key = 0x53
	keypad1      Key = 0x59
	keypadPoint  Key = 0x63
	LeftControl  Key = 0xe0 // eight modifiers from here on
	LeftShift    Key = 0xe1
	LeftAlt      Key = 0xe2
	RightControl Key = 0xe4
	RightShift   Key = 0xe5
	RightAlt     Key = 0xe6
	rightGUI     Key = 0xe7
)

// What keys send, as xterm does.
const (
	escape   = "\x1b"
	rubout   = "\x7f"
	up       = "\x1b[A"
	down     = "\x1b[B"
	right    = "\x1b[C"
	left     = "\x1b[D"
	home     = "\x1b[H"
	end      = "\x1b[F"
	insert   = "\x1b[2~"
	remove   = "\x1b[3~"
	pageUp   = "\x1b[5~"
	pageDown = "\x1b[6~"
)

// keycap is what a key types alone and with Shift, and on the keypad what it types while
// Num Lock is off. With Shift, Alt or Ctrl a sequence gets a parameter: see modified.
type keycap struct{ plain, shifted, moves string }

var caps = [...]keycap{
	0x04: {"a", "A", ""},
	0x05: {"b", "B", ""},
	0x06: {"c", "C", ""},
	0x07: {"d", "D", ""},
	0x08: {"e", "E", ""},
	0x09: {"f", "F", ""},
	0x0a: {"g", "G", ""},
	0x0b: {"h", "H", ""},
	0x0c: {"i", "I", ""},
	0x0d: {"j", "J", ""},
	0x0e: {"k", "K", ""},
	0x0f: {"l", "L", ""},
	0x10: {"m", "M", ""},
	0x11: {"n", "N", ""},
	0x12: {"o", "O", ""},
	0x13: {"p", "P", ""},
	0x14: {"q", "Q", ""},
	0x15: {"r", "R", ""},
	0x16: {"s", "S", ""},
	0x17: {"t", "T", ""},
	0x18: {"u", "U", ""},
	0x19: {"v", "V", ""},
	0x1a: {"w", "W", ""},
	0x1b: {"x", "X", ""},
	0x1c: {"y", "Y", ""},
	0x1d: {"z", "Z", ""},
	0x1e: {"1", "!", ""},
	0x1f: {"2", "@", ""},
	0x20: {"3", "#", ""},
	0x21: {"4", "$", ""},
	0x22: {"5", "%", ""},
	0x23: {"6", "^", ""},
	0x24: {"7", "&", ""},
	0x25: {"8", "*", ""},
	0x26: {"9", "(", ""},
	0x27: {"0", ")", ""},
	0x28: {"\r", "\r", ""},
	0x29: {escape, escape, ""},
	0x2a: {rubout, rubout, ""},
	0x2b: {"\t", "\x1b[Z", ""},
	0x2c: {" ", " ", ""},
	0x2d: {"-", "_", ""},
	0x2e: {"=", "+", ""},
	0x2f: {"[", "{", ""},
	0x30: {"]", "}", ""},
	0x31: {"\\", "|", ""},
	0x32: {"\\", "|", ""}, // replaces the previous key in non-US layouts
	0x33: {";", ":", ""},
	0x34: {"'", "\"", ""},
	0x35: {"`", "~", ""},
	0x36: {",", "<", ""},
	0x37: {".", ">", ""},
	0x38: {"/", "?", ""},
	0x3a: {"\x1bOP", "", ""},
	0x3b: {"\x1bOQ", "", ""},
	0x3c: {"\x1bOR", "", ""},
	0x3d: {"\x1bOS", "", ""},
	0x3e: {"\x1b[15~", "", ""},
	0x3f: {"\x1b[17~", "", ""},
	0x40: {"\x1b[18~", "", ""},
	0x41: {"\x1b[19~", "", ""},
	0x42: {"\x1b[20~", "", ""},
	0x43: {"\x1b[21~", "", ""},
	0x44: {"\x1b[23~", "", ""},
	0x45: {"\x1b[24~", "", ""},
	0x49: {insert, "", ""},
	0x4a: {home, "", ""},
	0x4b: {pageUp, "", ""},
	0x4c: {remove, "", ""},
	0x4d: {end, "", ""},
	0x4e: {pageDown, "", ""},
	0x4f: {right, "", ""},
	0x50: {left, "", ""},
	0x51: {down, "", ""},
	0x52: {up, "", ""},
	0x54: {"/", "", ""},
	0x55: {"*", "", ""},
	0x56: {"-", "", ""},
	0x57: {"+", "", ""},
	0x58: {"\r", "", ""},
	0x59: {"1", "", end},
	0x5a: {"2", "", down},
	0x5b: {"3", "", pageDown},
	0x5c: {"4", "", left},
	0x5d: {"5", "", ""},
	0x5e: {"6", "", right},
	0x5f: {"7", "", home},
	0x60: {"8", "", up},
	0x61: {"9", "", pageUp},
	0x62: {"0", "", insert},
	0x63: {".", "", remove},
	0x64: {"\\", "|", ""}, // beside the left Shift of other countries
}
