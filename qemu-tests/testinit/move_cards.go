package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"math/bits"
	"net"
	"os"
	"syscall"
	"time"
)

const (
	// movedBlocks are few, so that all are written before the guest leaves and read
	// after it has arrived.
	movedBlocks = 48
	// echoType is the EtherType of frames that somebody sends back ("local
	// experimental" of IEEE 802).
	echoType  = 0x88B5
	echoBytes = 1000
	// echoPatience is how long a frame may take. A migration loses the frames
	// that are in flight.
	echoPatience = 200 * time.Millisecond
)

// checkMoveCards reads and writes the first disk, and sends frames on the first
// NIC, while the guest is moved. It runs no 32-bit program, because under so
// many interrupts Bochs' SYSRET breaks that program's stack
// (docs/internals/emulators.md).
func checkMoveCards() error {
	f, err := await("/dev/vda", os.O_RDWR|syscall.O_DIRECT)
	if err != nil {
		return err
	}
	defer f.Close()
	b, err := newBlocks(f, 0, movedBlocks)
	if err != nil {
		return err
	}
	wire, err := openWire("eth0")
	if err != nil {
		return err
	}
	defer syscall.Close(wire.socket)
	end := make(chan struct{})
	disk, network := goOn("the disk", end, b.use), goOn("the network card", end, wire.trip)
	_, err = takeSteps(disk, network)
	close(end)
	err = errors.Join(err, disk.ended(), network.ended())
	for i := range uint64(movedBlocks) {
		if err == nil {
			err = b.check(i)
		}
	}
	fmt.Printf("RINGO-CARDS %d writes, %d frames there and back, %d lost\n", disk.latest.Load(), network.latest.Load(), wire.lost)
	return err
}

// goOn does something again and again, and counts, until end is closed.
func goOn(name string, end <-chan struct{}, do func() error) *counter {
	c := &counter{name: name, done: make(chan struct{})}
	go func() {
		defer close(c.done)
		for {
			select {
			case <-end:
				return
			default:
			}
			if err := do(); err != nil {
				c.fail(err)
				return
			}
			c.latest.Add(1)
		}
	}()
	return c
}

// ended waits for the last round.
func (c *counter) ended() error {
	<-c.done
	if err := c.failed.Load(); err != nil {
		return *err
	}
	return nil
}

// wire is a NIC on which somebody sends frames back.
type wire struct {
	socket int
	frame  []byte // with its number behind the header
	got    []byte
	lost   int
}

func openWire(name string) (*wire, error) {
	card, err := net.InterfaceByName(name)
	if err != nil {
		return nil, err
	}
	kind := bits.ReverseBytes16(echoType) // in the network's order
	s, err := syscall.Socket(syscall.AF_PACKET, syscall.SOCK_RAW, int(kind))
	if err != nil {
		return nil, err
	}
	wait := syscall.NsecToTimeval(int64(echoPatience))
	err = errors.Join(interfaceUp(s, name),
		syscall.Bind(s, &syscall.SockaddrLinklayer{Protocol: kind, Ifindex: card.Index}),
		syscall.SetsockoptTimeval(s, syscall.SOL_SOCKET, syscall.SO_RCVTIMEO, &wait))
	w := &wire{socket: s, frame: make([]byte, 14+echoBytes), got: make([]byte, 2*echoBytes)}
	copy(w.frame, bytes.Repeat([]byte{0xFF}, 6))
	copy(w.frame[6:], card.HardwareAddr)
	binary.BigEndian.PutUint16(w.frame[12:], echoType)
	return w, err
}

// trip sends a frame until it comes back.
func (w *wire) trip() error {
	payload := w.frame[14:]
	binary.LittleEndian.PutUint32(payload, binary.LittleEndian.Uint32(payload)+1)
	for i := 4; i < len(payload); i++ {
		payload[i] = payload[i%4] + byte(i)
	}
	for tries := 0; tries < 100; tries++ {
		if _, err := syscall.Write(w.socket, w.frame); err != nil && !errors.Is(err, syscall.ENETDOWN) {
			return err
		}
		for {
			n, err := syscall.Read(w.socket, w.got)
			if errors.Is(err, syscall.EAGAIN) || errors.Is(err, syscall.ENETDOWN) {
				break
			}
			if err != nil && !errors.Is(err, syscall.EINTR) {
				return err
			}
			if n == len(w.frame) && bytes.Equal(w.got[14:n], payload) {
				return nil
			}
			if n == len(w.frame) && bytes.Equal(w.got[14:18], payload[:4]) {
				return fmt.Errorf("frame %x came back changed", payload[:4])
			}
		}
		w.lost++
	}
	return fmt.Errorf("frame %x does not come back", payload[:4])
}
