package rfb

import (
	"encoding/binary"
	"errors"
)

// ErrProtocol says that the other side has sent something that RFB does not allow, or that is
// not supported.
var ErrProtocol = errors.New("RFB protocol error")

// The largest screen. The server shows the top left part of a larger one.
const (
	MaxWidth  = 2560
	MaxHeight = 1600
)

// PixelSize is the number of bytes in a pixel of a Frame: blue, green, red, and
// one unused byte.
const PixelSize = 4

const version = "RFB 003.008\n"

// Security types.
const (
	securityNone = 1
	securityVNC  = 2
)

// Messages of the client.
const (
	setPixelFormat = 0
	setEncodings   = 2
	updateRequest  = 3
	keyEvent       = 4
	pointerEvent   = 5
	clientCutText  = 6
	qemuMessage    = 255
	qemuKeyEvent   = 0 // its only subtype here
)

// Messages of the server.
const (
	framebufferUpdate   = 0
	setColourMapEntries = 1
)

// Encodings and pseudo-encodings.
const (
	encodingRaw         int32 = 0
	encodingZRLE        int32 = 16
	encodingDesktopSize int32 = -223
	encodingExtendedKey int32 = -258
)

// Buttons of a pointer event.
const (
	maskLeft = 1 << iota
	maskMiddle
	maskRight
	maskWheelUp
	maskWheelDown
)

// Buttons of an Input.
const (
	ButtonLeft = 1 << iota
	ButtonRight
	ButtonMiddle
)

var be = binary.BigEndian

// rect is a part of the screen.
type rect struct{ x, y, width, height int }

func parseRect(p []byte) rect {
	return rect{int(be.Uint16(p)), int(be.Uint16(p[2:])), int(be.Uint16(p[4:])), int(be.Uint16(p[6:]))}
}

func (r rect) append(p []byte) []byte { return append16(p, r.x, r.y, r.width, r.height) }

// union is the smallest rect around both.
func (r rect) union(o rect) rect {
	if r.width == 0 || r.height == 0 {
		return o
	}
	x, y := min(r.x, o.x), min(r.y, o.y)
	return rect{x, y, max(r.x+r.width, o.x+o.width) - x, max(r.y+r.height, o.y+o.height) - y}
}

func (r rect) overlaps(o rect) bool {
	return max(r.x, o.x) < min(r.x+r.width, o.x+o.width) && max(r.y, o.y) < min(r.y+r.height, o.y+o.height)
}

func append16(p []byte, values ...int) []byte {
	for _, v := range values {
		p = be.AppendUint16(p, uint16(v))
	}
	return p
}

// Frame is a screen at one moment.
type Frame interface {
	Size() (width, height int)
	// Changed reports whether line y may have changed since the previous Frame.
	Changed(y int) bool
	// Read fills dst with pixels of line y from column x on.
	Read(dst []byte, x, y int)
}

// Screen is what a server shows.
type Screen interface {
	// Poll is the screen as it is now, valid until the next call.
	Poll() Frame
}

// Input is a keyboard and a pointer. Neither waits for the guest.
type Input interface {
	// Key takes a scan code of set 1, with 0xE000 added for an extended one; Pause is 0xE11D.
	Key(code uint16, down bool)
	// Pointer takes a position on a screen of that size, and steps of the wheel upwards.
	Pointer(x, y, width, height int, buttons uint8, wheel int)
}
