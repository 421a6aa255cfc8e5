package qemutests

import (
	"errors"
	"net"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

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
	left.Store(1 << 20)
	for i, name := range []string{"{san1}", "{san2}"} {
		w := &wireToSAN{to: portal, left: &left, breaks: i == 0}
		port, err := w.open()
		if err != nil {
			end()
			return nil, err
		}
		all = append(all, w.close)
		fill = append(fill, name, port)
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

// silence is how long a cut wire stays so. Those who wait at its ends give up before.
const silence = 8 * time.Second

// wireToSAN carries connections to a portal. One of them breaks when so many bytes have
// gone by all, for a while: nothing arrives, and nobody is told. What was under way
// arrives when it is whole again, as with a switch that was busy.
type wireToSAN struct {
	to     string
	left   *atomic.Int64
	breaks bool
	once   atomic.Bool
	cut    atomic.Bool

	door  net.Listener
	mu    sync.Mutex
	conns []net.Conn
}

// open gives a port of this machine that leads to the portal.
func (w *wireToSAN) open() (port string, err error) {
	if w.door, err = net.Listen("tcp4", "127.0.0.1:0"); err != nil {
		return "", err
	}
	go func() {
		for {
			near, err := w.door.Accept()
			if err != nil {
				return
			}
			far, err := net.Dial("tcp4", w.to)
			if err != nil {
				_ = near.Close()
				continue
			}
			w.mu.Lock()
			w.conns = append(w.conns, near, far)
			w.mu.Unlock()
			go w.carry(near, far)
			go w.carry(far, near)
		}
	}()
	_, port, err = net.SplitHostPort(w.door.Addr().String())
	return port, err
}

func (w *wireToSAN) carry(from, to net.Conn) {
	b := make([]byte, 64<<10)
	for {
		n, err := from.Read(b)
		if w.left.Add(-int64(n)) <= 0 && w.breaks && !w.once.Swap(true) {
			w.cut.Store(true)
			time.AfterFunc(silence, func() { w.cut.Store(false) })
		}
		for w.cut.Load() {
			time.Sleep(10 * time.Millisecond)
		}
		if err == nil {
			_, err = to.Write(b[:n])
		}
		if err != nil {
			_ = from.Close()
			_ = to.Close()
			return
		}
	}
}

func (w *wireToSAN) close() {
	_ = w.door.Close()
	w.cut.Store(false)
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range w.conns {
		_ = c.Close()
	}
}
