package ps2

import "ringo/snapshot"

// Replies and commands that both devices have.
const (
	replyPassed = 0xAA
	replyAck    = 0xFA
	replyResend = 0xFE

	cmdIdentify = 0xF2
	cmdSetRate  = 0xF3
	cmdEnable   = 0xF4
	cmdDisable  = 0xF5
	cmdDefaults = 0xF6
	cmdResend   = 0xFE
	cmdReset    = 0xFF
)

// longestMessage is the make code of Pause in set 2.
const longestMessage = 8

// line is a device's end of its cable.
type line struct {
	out     []byte // the rest of one reply, scan code or packet
	last    uint8  // the byte that was sent last
	command uint8  // whose argument is to come; 0: none
	enabled bool   // it reports input
}

// Next takes the next byte for the controller.
func (l *line) Next() (v uint8, ok bool) {
	if len(l.out) == 0 {
		return 0, false
	}
	l.last, l.out = l.out[0], l.out[1:]
	return l.last, true
}

// Idle reports whether the device has nothing to send and waits for no argument.
func (l *line) Idle() bool { return len(l.out) == 0 && l.command == 0 }

// reply replaces what was not sent yet: a command interrupts the device.
func (l *line) reply(p ...byte) { l.out = p }

func (l *line) save(e *snapshot.Encoder) {
	e.Bytes("out", l.out)
	e.Uint8("last", l.last)
	e.Uint8("command", l.command)
	e.Bool("enabled", l.enabled)
}

func loadLine(d *snapshot.Decoder) line {
	return line{append([]byte(nil), d.Bytes("out", longestMessage)...), d.Uint8("last"), d.Uint8("command"), d.Bool("enabled")}
}
