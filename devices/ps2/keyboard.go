package ps2

import "ringo/snapshot"

// Commands of the keyboard.
const (
	cmdSetLEDs = 0xED
	cmdEcho    = 0xEE
	cmdScanSet = 0xF0
)

// MaxKeys is how many key events wait at most.
const MaxKeys = 1024

// released marks an event whose key goes up.
const released = 1 << 16

// Keyboard has scan code sets 1 and 2. It does not repeat keys: a viewer sends its own repeats.
type Keyboard struct {
	line
	set    uint8
	events []uint32 // a code of set 1, with released
}

// Reset is the state after power-on and the self-test.
func (k *Keyboard) Reset() { *k = Keyboard{enabled: true, set: 2} }

// Key queues an event. code is of set 1, with 0xE000 added for an extended one; Pause is 0xE11D.
// A full queue drops presses, and still takes the releases that follow them.
func (k *Keyboard) Key(code uint16, down bool) {
	const roomForReleases = 128
	switch n := len(k.events); {
	case !k.enabled:
	case down && n < MaxKeys:
		k.events = append(k.events, uint32(code))
	case !down && n < MaxKeys+roomForReleases:
		k.events = append(k.events, uint32(code)|released)
	}
}

// Waiting reports whether Report has something to do.
func (k *Keyboard) Waiting() bool { return len(k.events) > 0 && k.enabled }

// Report begins to send the next event. translated says that the controller makes set 1 of set 2.
func (k *Keyboard) Report(translated bool) {
	e := k.events[0]
	if k.events = k.events[1:]; len(k.events) == 0 {
		k.events = nil
	}
	k.out = set1(uint16(e), e&released == 0)
	if k.set == 2 && !translated {
		k.out = toSet2(k.out)
	}
}

// Write takes a byte from the controller.
func (k *Keyboard) Write(v uint8, translated bool) {
	command := k.command
	k.command = 0
	if command != 0 && v < cmdSetLEDs { // another command ends the wait for an argument
		k.argument(command, v, translated)
		return
	}
	k.reply(replyAck)
	switch v {
	case cmdSetLEDs, cmdScanSet, cmdSetRate:
		k.command = v
	case cmdEcho:
		k.reply(cmdEcho)
	case cmdIdentify:
		k.reply(replyAck, 0xAB, choose(translated, 0x41, 0x83))
	case cmdEnable, cmdDisable:
		k.enabled = v == cmdEnable
	case cmdResend:
		k.reply(k.last)
	case cmdReset:
		events := k.events
		k.Reset()
		k.events = events // typed ahead, while a system starts its driver
		k.reply(replyAck, replyPassed)
	default:
		if v < cmdDefaults { // the others are for set 3, and have no effect in these
			k.reply(replyResend)
		}
	}
}

func (k *Keyboard) argument(command, v uint8, translated bool) {
	k.reply(replyAck)
	switch {
	case command != cmdScanSet:
	case v == 0 && translated:
		k.reply(replyAck, choose(k.set == 1, 0x43, 0x41))
	case v == 0:
		k.reply(replyAck, k.set)
	case v <= 2:
		k.set = v
	default:
		k.reply(replyResend)
	}
}

func choose(first bool, a, b uint8) uint8 {
	if first {
		return a
	}
	return b
}

// Save writes the state.
func (k *Keyboard) Save(e *snapshot.Encoder) {
	k.line.save(e)
	e.Uint8("set", k.set)
	e.Uint16("waiting", uint16(len(k.events)))
	e.Uint32s("events", k.events)
}

// LoadKeyboard reads what Save wrote.
func LoadKeyboard(d *snapshot.Decoder) Keyboard {
	k := Keyboard{line: loadLine(d), set: d.Uint8("set")}
	k.events = make([]uint32, min(d.Uint16("waiting"), 2*MaxKeys))
	d.Uint32s("events", k.events)
	return k
}
