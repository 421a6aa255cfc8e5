package qemunet

import (
	"encoding/binary"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"ringo/network/ether"
	vswitch "ringo/network/switch"
)

const (
	// Machines is how many a LAN takes.
	Machines = 8
	// vlans is how many VLANs, from 1, a machine's port carries with tags.
	vlans = 100
	// largestFrame is what a card without segmentation offload sends.
	largestFrame = 1 << 14
)

// LAN is a network of machines.
type LAN struct {
	*vswitch.Switch
	listener net.Listener

	mu    sync.Mutex
	conns map[net.Conn]bool
	count int
	out   [Machines]atomic.Bool // whose cable is pulled out
	sites atomic.Pointer[Sites] // nil: there are none
}

// New makes a network without machines.
func New() (*LAN, error) {
	sw, err := vswitch.New(vswitch.Config{})
	if err != nil {
		return nil, err
	}
	l := &LAN{Switch: sw, conns: map[net.Conn]bool{}}
	if l.listener, err = net.Listen("tcp4", "127.0.0.1:0"); err != nil {
		return nil, err
	}
	go l.accept()
	return l, nil
}

func (l *LAN) accept() {
	for {
		c, err := l.listener.Accept()
		if err != nil {
			return
		}
		go l.join(c)
	}
}

// Arguments returns QEMU's arguments for the NIC of a machine. Machines are numbered from 0.
func (l *LAN) Arguments(machine int) []string {
	return []string{
		"-netdev", "socket,id=lan,connect=" + l.listener.Addr().String(),
		"-device", fmt.Sprintf("virtio-net-pci,netdev=lan,mac=02:00:00:09:01:%02x", machine),
	}
}

// sender returns the machine whose card, with the address that Arguments gives, has sent a frame.
func sender(frame []byte) (machine int, ok bool) {
	if len(frame) < 12 || frame[6] != 2 || frame[10] != 1 || frame[11] >= Machines {
		return 0, false
	}
	return int(frame[11]), true
}

// Sites describes a LAN that spans sites. It applies to frames between the cards of two machines in
// different sites. Other ports are near to all.
type Sites struct {
	Of    [Machines]string // the site of each machine
	Delay time.Duration    // in each direction
	Cut   bool
}

// SetSites replaces the sites.
func (l *LAN) SetSites(s Sites) { l.sites.Store(&s) }

// Pull pulls a machine's cable out, or plugs it in.
func (l *LAN) Pull(machine int, out bool) { l.out[machine].Store(out) }

// join carries the frames of one machine until it is gone.
func (l *LAN) join(c net.Conn) {
	defer c.Close()
	l.mu.Lock()
	l.conns[c] = true
	l.count++
	name := fmt.Sprint("machine", l.count)
	l.mu.Unlock()
	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.conns, c)
	}()
	trunk := vswitch.PortConfig{Name: name}
	for id := range uint16(vlans) {
		trunk.Tagged = append(trunk.Tagged, id+1)
	}
	port, err := l.Add(trunk)
	if err != nil {
		return
	}
	defer port.Close()
	k := &cable{lan: l, conn: c, far: make(chan delayed, delayedFrames)}
	gone := make(chan struct{})
	defer close(gone)
	go k.deliver(gone)
	port.Connect(k)
	buf := make([]byte, 4+largestFrame)
	for {
		if _, err := io.ReadFull(c, buf[:4]); err != nil {
			return
		}
		n := binary.BigEndian.Uint32(buf)
		if n > largestFrame {
			return
		}
		if _, err := io.ReadFull(c, buf[4:4+n]); err != nil {
			return
		}
		if machine, ok := sender(buf[4 : 4+n]); ok && k.machine.Load() == nil {
			k.machine.Store(new(machine))
		}
		if !k.pulled() {
			port.Send([]ether.Frame{{Pieces: [][]byte{buf[4 : 4+n]}, Len: int(n)}})
		}
	}
}

// Close ends all connections.
func (l *LAN) Close() error {
	err := l.listener.Close()
	l.mu.Lock()
	defer l.mu.Unlock()
	for c := range l.conns {
		_ = c.Close()
	}
	return err
}
