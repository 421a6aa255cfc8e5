package ps2

import "ringo/drivers/keys"

// decoder makes text of scan codes.
type decoder struct {
	keys.Board
	set2     bool // codes come as they are; else the controller has translated them to set 1
	extended bool // after E0H
	release  bool // after F0H, in set 2
	skip     int  // codes of the Pause key, after E1H
}

// take takes a byte and gives what the key types.
func (d *decoder) take(b uint8) string {
	switch {
	case b == 0 || b == nobody: // codes are lost: nobody knows what is held
		d.ReleaseAll()
		d.extended, d.release, d.skip = false, false, 0
		return ""
	case b == 0xe0:
		d.extended = true
		return ""
	case b == 0xe1:
		d.skip = 2
		return ""
	case b == 0xf0 && d.set2:
		d.release = true
		return ""
	}
	one, up, extended := b&0x7f, b&0x80 != 0, d.extended
	if d.set2 {
		one, up = toSet1[b], d.release
	}
	d.extended, d.release = false, false
	k := keyOf(one, extended)
	switch {
	case d.skip > 0:
		d.skip--
		return ""
	case up:
		d.Release(k)
		return ""
	default:
		return d.Press(k)
	}
}

// keyOf finds a key. Those that older keyboards had not come between Shifts after E0H, which
// are no keys.
func keyOf(one uint8, extended bool) keys.Key {
	switch {
	case int(one) >= len(codes):
		return keys.None
	case extended:
		return codes[one].extended
	}
	return codes[one].key
}

// lamps gives the locks as the keyboard numbers its lamps.
func lamps(l keys.Locks) (bits uint8) {
	if l.Num {
		bits |= lampNum
	}
	if l.Caps {
		bits |= lampCaps
	}
	return bits
}

const (
	lampNum  = 1 << 1
	lampCaps = 1 << 2
)
