package scsi

import (
	"encoding/binary"
	"errors"
	"time"

	"ringo/internal/scsiproto"
)

// rank orders paths by their ALUA state; lower is better.
type rank int

const (
	rankOptimized    rank = iota
	rankNonOptimized      // the target forwards requests internally
	rankUnavailable       // the port takes no requests for now
)

// ALUA states of a target port group.
const (
	stateOptimized     = 0
	stateNonOptimized  = 1
	stateTransitioning = 0xf
)

// readRank reads this path's ALUA state by REPORT TARGET PORT GROUPS. Without ALUA all paths are
// optimized.
func (s *Session) readRank(group uint16) (rank, error) {
	if !s.alua {
		return rankOptimized, nil
	}
	const groups = 0x0a
	b := make([]byte, 4096)
	c := CDB{0: scsiproto.OpMaintenanceIn, 1: groups}
	binary.BigEndian.PutUint32(c[6:], uint32(len(b)))
	for end := time.Now().Add(s.d.config.Timeouts.Connect); ; {
		n, err := s.Exec(c, b)
		if err != nil {
			return rankOptimized, err
		}
		switch stateOf(b[:n], group) {
		case stateOptimized:
			return rankOptimized, nil
		case stateNonOptimized:
			return rankNonOptimized, nil
		case stateTransitioning:
			if time.Now().Before(end) {
				time.Sleep(50 * time.Millisecond)
				continue
			}
		}
		return rankUnavailable, nil
	}
}

// stateOf finds the state of a target port group. An unlisted group counts as optimized, since the
// target has answered through it.
func stateOf(b []byte, group uint16) byte {
	for b = b[min(len(b), 4):]; len(b) >= 8; b = b[min(len(b), 8+4*int(b[7])):] {
		if binary.BigEndian.Uint16(b[2:]) == group {
			return b[0] & 0xf
		}
	}
	return stateOptimized
}

var errPortUnavailable = errors.New("the target takes no requests by this portal now")

// portUnavailable reports whether the sense data says that the port is in standby, unavailable or
// transitioning.
func (s sense) portUnavailable() bool {
	return s.Key == scsiproto.KeyNotReady && (s.Code == codeStandby || s.Code == codeNoPath || s.Code == codeTransition)
}

// isPortUnavailable reports whether a command has failed because of the ALUA state of its port.
func isPortUnavailable(err error) bool {
	f, ok := errors.AsType[*senseError](err)
	return ok && f.portUnavailable()
}
