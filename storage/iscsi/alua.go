package iscsi

import (
	"encoding/binary"
	"errors"
	"time"
)

// rank is how good a path is.
type rank int

const (
	best    rank = iota
	slower       // the target takes requests here, and passes them on inside
	useless      // it takes none, for now
)

// State of a group of the target's ports (ALUA).
const (
	stateOptimized = 0
	stateSlower    = 1
	stateMoves     = 0xf
)

// readRank asks the target how good this path is. One that does not know of such a thing
// has only good ones.
func (s *session) readRank(group uint16) (rank, error) {
	if !s.alua {
		return best, nil
	}
	const groups = 0x0a
	b := make([]byte, 4096)
	c := cdb{0: serviceIn12, 1: groups}
	binary.BigEndian.PutUint32(c[6:], uint32(len(b)))
	for end := time.Now().Add(s.d.config.times.connect); ; {
		n, err := s.ask(c, b)
		if err != nil {
			return best, err
		}
		switch stateOf(b[:n], group) {
		case stateOptimized:
			return best, nil
		case stateSlower:
			return slower, nil
		case stateMoves:
			if time.Now().Before(end) {
				time.Sleep(50 * time.Millisecond)
				continue
			}
		}
		return useless, nil
	}
}

// stateOf finds the state of a group of ports. One that is not on the list is taken for
// good, as the target has answered by it.
func stateOf(b []byte, group uint16) byte {
	for b = b[min(len(b), 4):]; len(b) >= 8; b = b[min(len(b), 8+4*int(b[7])):] {
		if binary.BigEndian.Uint16(b[2:]) == group {
			return b[0] & 0xf
		}
	}
	return stateOptimized
}

var errIdle = errors.New("the target takes no requests by this portal now")

// idle tells whether a path is useless by what the target says about a command.
func (s sense) idle() bool {
	return s.key == keyNotReady && (s.code == codeStandby || s.code == codeNoPath || s.code == codeTransition)
}

// isIdle tells whether a command has failed because of the state of its port.
func isIdle(err error) bool {
	f, ok := errors.AsType[*failure](err)
	return ok && f.idle()
}
