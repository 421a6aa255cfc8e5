package qemutests

import (
	"errors"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"ringo/network/cable"
	"ringo/storage/iscsi/iscsitest"
	"ringo/storage/nvmetcp/memtarget"
)

// serveSAN starts the SAN that the test case asks for, and tells bundle and script the ports
// of its two portals. It is there until end is called.
func (l Lab) serveSAN(s *Case) (end func(), err error) {
	if !s.SAN {
		return func() {}, nil
	}
	start := l.startISCSI
	if s.NVMeTCP {
		start = startNVMe
	}
	target, portal, stop, err := start()
	if err != nil {
		return nil, err
	}
	all := []func(){stop}
	end = func() {
		for i := len(all) - 1; i >= 0; i-- {
			all[i]()
		}
	}
	var fill []string
	var left atomic.Int64
	var first atomic.Pointer[cable.Cable]
	left.Store(1 << 20)
	cutOnce := sync.OnceFunc(func() {
		first.Load().SetCut(true)
		time.AfterFunc(silence, func() { first.Load().SetCut(false) })
	})
	for _, name := range []string{"{san1}", "{san2}"} {
		c, err := cable.New(portal, func(n int) {
			if left.Add(-int64(n)) <= 0 {
				cutOnce()
			}
		})
		if err != nil {
			end()
			return nil, err
		}
		first.CompareAndSwap(nil, c)
		all, fill = append(all, c.Close), append(fill, name, strconv.Itoa(c.Port()))
	}
	replace := strings.NewReplacer(append(fill, "{target}", target)...).Replace
	s.Config = replace(s.Config)
	for i := range s.Script { // a copy of the test case's own
		s.Script[i].Expect = replace(s.Script[i].Expect)
	}
	return end, nil
}

const sanBytes = 2 << 20

func (l Lab) startISCSI() (name, portal string, stop func(), err error) {
	dir, err := os.MkdirTemp("", "ringo-san") // whose name is short enough for a socket
	if err != nil {
		return "", "", nil, err
	}
	target, err := iscsitest.StartTgt(l.Build, dir, sanBytes)
	if err != nil {
		if errors.Is(err, iscsitest.ErrNoTgt) {
			err = errors.Join(ErrAbsent, err)
		}
		return "", "", nil, errors.Join(err, os.RemoveAll(dir))
	}
	return target.Name, target.Portal, func() {
		target.Close()
		_ = os.RemoveAll(dir)
	}, nil
}

func startNVMe() (name, portal string, stop func(), err error) {
	listener, err := net.Listen("tcp4", "127.0.0.1:0")
	if err != nil {
		return "", "", nil, err
	}
	target := &memtarget.Target{Name: "nqn.2026-01.org.example:fake", Size: sanBytes, NGUID: [16]byte{1}, MDTS: 5, Capsule: 8192}
	target.Serve(listener)
	return target.Name, listener.Addr().String(), target.Close, nil
}

// silence is how long a cable stays cut. It is longer than the timeouts at both
// of its ends.
const silence = 8 * time.Second
