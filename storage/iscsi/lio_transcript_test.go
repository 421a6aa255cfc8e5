package iscsi

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/scsi"
)

// A transcript in testdata/lio has single SCSI commands with LIO's answers:
//
//	b1 write: 6/2a05 conflict
//
// says that initiator b, by portal 1, gets a unit attention for a WRITE and then, when it
// repeats the command, RESERVATION CONFLICT. A line without a colon is an event.
func transcriptCases() (all []arrayCase) {
	for _, name := range []string{"reserve", "preempt", "alua", "aptpl", "reset", "commands"} {
		all = append(all, arrayCase{"transcript " + name, 1, func(t *testing.T, a *array) {
			text, err := os.ReadFile(filepath.Join("testdata/lio", name+".txt"))
			require.NoError(t, err)
			p := player{t, a, map[string]*scsi.Session{}}
			for i, line := range strings.Split(string(text), "\n") {
				step, want, isCommand := strings.Cut(line, ": ")
				switch words := strings.Fields(step); {
				case len(words) == 0 || words[0] == "#":
				case !isCommand:
					p.event(words[0], words[1:])
				default:
					if got := p.command(p.sessions[words[0]], words[1], words[2:]); got != want {
						t.Errorf("%s.txt:%d: %s: got %q, want %q", name, i+1, step, got, want)
					}
				}
			}
		}})
	}
	return all
}

// player runs a transcript.
type player struct {
	t        *testing.T
	array    *array
	sessions map[string]*scsi.Session
}

// number is an argument, or 0 if there are fewer.
func (p player) number(args []string, i int) uint64 {
	if i >= len(args) {
		return 0
	}
	n, err := strconv.ParseUint(args[i], 0, 64)
	require.NoError(p.t, err)
	return n
}

func (p player) event(name string, args []string) {
	switch name {
	case "connect", "login": // which also takes the unit attentions
		for _, who := range args {
			p.connect(who)
			if name == "login" {
				p.command(p.sessions[who], "ready", nil)
			}
		}
	case "state":
		p.array.setState(int(p.number(args, 0)), byte(p.number(args, 1)))
	case "restart", "forget":
		p.array.restart(name == "restart")
	default:
		p.t.Fatalf("unknown event %q", name)
	}
}

// connect makes a session that sends nothing by itself.
func (p player) connect(who string) {
	portal := int(who[1] - '0')
	transport, err := newTransport(p.array.node(int(who[0]-'a')+1), scsi.DiskTimeouts)
	require.NoError(p.t, err)
	s, err := scsi.OpenSession(p.t.Context(), transport.lun(), portal)
	require.NoError(p.t, err)
	p.t.Cleanup(func() { s.End(block.ErrGone) })
	p.sessions[who] = s
}

// command repeats a command until it gets no unit attention, and lists the answers.
func (p player) command(s *scsi.Session, name string, args []string) string {
	var answers []string
	for range maxTries {
		text, err := p.send(s, name, args)
		key, code, failed := scsi.SenseOf(err)
		switch {
		case failed:
			text = fmt.Sprintf("%x/%04x", key, code)
		case errors.Is(err, block.ErrFenced):
			text = "conflict"
		default:
			require.NoError(p.t, err)
		}
		answers = append(answers, text)
		if !failed || key != keyAttention {
			break
		}
	}
	return strings.Join(answers, " ")
}

// simpleCommands have no arguments. Each is given with the bytes that it reads or writes.
var simpleCommands = map[string]struct {
	cdb     cdb
	in, out int
}{
	"ready":    {cdb: cdb{0: testUnitReady}},
	"inquiry":  {cdb: cdb{0: inquiry, 4: 36}, in: 36},
	"luns":     {cdb: cdb{0: reportLUNs, 9: 16}, in: 16},
	"modes":    {cdb: cdb{0: modeSense, 2: 8, 8: 64}, in: 64},
	"capacity": {cdb: cdb{0: serviceIn16, 1: readCapacity16, 13: 32}, in: 32},
	"sync":     {cdb: cdb{0: syncCache16}},
	"zero":     {cdb: blocks(writeSame16, 0, 1), out: 512},
	"unknown":  {cdb: cdb{0: 0x0d}},
}

// reserveActions take this session's key and the key that they are about.
var reserveActions = map[string]byte{"reserve": actReserve, "release": actRelease, "clear": actClear, "preempt": actPreempt, "abort": actPreemptAbort}

// send carries a command out once. text stands for the status GOOD.
func (p player) send(s *scsi.Session, name string, args []string) (text string, err error) {
	x, y := p.number(args, 0), p.number(args, 1)
	b := make([]byte, 512)
	if c, ok := simpleCommands[name]; ok && c.out > 0 {
		_, err = s.ExecOnce(c.cdb, nil, b[:c.out])
		return "good", err
	} else if ok {
		_, err = s.ExecOnce(c.cdb, b[:c.in])
		return "good", err
	}
	if action, ok := reserveActions[name]; ok {
		_, err = s.ExecOnce(cdb{0: reserveOut, 1: action, 2: registrantsOnly, 8: 24}, nil, []byte{7: byte(x), 15: byte(y), 23: 0})
		return "good", err
	}
	switch name {
	case "register": // key, APTPL
		_, err = s.ExecOnce(cdb{0: reserveOut, 1: actRegisterIgnore, 8: 24}, nil, []byte{15: byte(x), 20: byte(y), 23: 0})
	case "keys", "holder":
		_, err = s.ExecOnce(cdb{0: reserveIn, 1: map[string]byte{"holder": 1}[name], 7: 2}, b)
		return describeKeys(name, b), err
	case "states":
		_, err = s.ExecOnce(cdb{0: serviceIn12, 1: 0x0a, 8: 2}, b)
		return fmt.Sprint(stateOf(b, 1), stateOf(b, 2)), err
	case "read": // sector
		_, err = s.ExecOnce(blocks(read16, x, 1), b)
	case "write":
		_, err = s.ExecOnce(blocks(write16, x, 1), nil, b)
	case "unmap":
		_, err = s.ExecOnce(cdb{0: unmap, 8: 24}, nil, []byte{1: 22, 3: 16, 19: 1, 23: 0})
	case "compare": // old byte, new byte, sector
		_, err = s.ExecOnce(blocks(compareAndWrite, p.number(args, 2), 1), nil, sectorOf(byte(x)), sectorOf(byte(y)))
	case "reset":
		err = s.Reset(p.t.Context())
	default:
		p.t.Fatalf("unknown command %q", name)
	}
	return "good", err
}

// describeKeys lists the keys in an answer to PERSISTENT RESERVE IN, in order.
func describeKeys(command string, b []byte) string {
	var keys []byte
	for key := range slices.Chunk(b[8:][:b[7]], map[string]int{"keys": 8, "holder": 16}[command]) {
		keys = append(keys, key[7])
	}
	slices.Sort(keys)
	return fmt.Sprint(keys)
}

// stateOf finds a group in an answer to REPORT TARGET PORT GROUPS. An unlisted one is optimized.
func stateOf(b []byte, group byte) byte {
	for b = b[4:]; len(b) >= 8; b = b[8+4*int(b[7]):] {
		if b[3] == group {
			return b[0] & 0xf
		}
	}
	return stateOptimized
}
