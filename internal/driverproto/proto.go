package driverproto

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
)

// ControlPort is the vsock port on which the init listens.
const ControlPort = 1

// Heartbeat is the interval of the init's heartbeats.
const Heartbeat = 250 * time.Millisecond

// Commands.
const (
	// Hello comes first. A connection that ends without it is one that Ringo gave up before it was accepted.
	Hello = 'H'
	// Shutdown shuts the devices down and powers off.
	Shutdown = 'S'
	// NetworkMTU is followed by a port's index, and by the MTU of its network in two bytes. It is only a
	// hint, which leaves the link up.
	NetworkMTU = 'M'
	// CardMTU is followed by the same, and sets the port's own MTU. Most cards take their link down for that.
	// It goes only to a port that reports its CardMTU: an init of release 0.4 would read the numbers as commands.
	CardMTU = 'C'
)

// WriteMTU sends NetworkMTU or CardMTU.
func WriteMTU(w io.Writer, command byte, port, mtu int) error {
	_, err := w.Write([]byte{command, byte(port), byte(mtu >> 8), byte(mtu)})
	return err
}

// ReadMTU reads what follows these commands.
func ReadMTU(r io.Reader) (port, mtu int, err error) {
	var b [3]byte
	if _, err = io.ReadFull(r, b[:]); err == nil && b[0] >= MaxPorts {
		err = fmt.Errorf("%w: there is no port %d", ErrProtocol, b[0])
	}
	return int(b[0]), int(b[1])<<8 | int(b[2]), err
}

// Limits.
const (
	MaxPorts = 8
	MinMTU   = 1280
	MaxMTU   = 9000
	maxLine  = 4096
	maxName  = 32
)

// ErrProtocol is part of the error for an invalid message.
var ErrProtocol = errors.New("invalid message")

// Status is the inventory of a driver VM.
type Status struct {
	// Ready says that the drivers have probed all devices.
	Ready bool `json:"ready"`
	// Ports are the NICs' ports. That at index i is joined to the virtio-net device with WireMAC(i).
	Ports []Port `json:"ports"`
}

// Port is a port of a NIC.
type Port struct {
	// ID identifies the port in its VM, also after a restart.
	ID     string  `json:"id"`
	Driver string  `json:"driver"`
	MAC    [6]byte `json:"mac"`
	// MTU is the largest that the port takes. It begins with that one.
	MTU int `json:"mtu"`
	// CardMTU is the one in force. It is 0 if it cannot be changed.
	CardMTU int  `json:"card_mtu,omitempty"`
	Up      bool `json:"up"`
}

// WireMAC returns the address of the virtio-net device for a port. No frame carries it.
func WireMAC(port int) [6]byte { return [6]byte{0x02, 'w', 'i', 'r', 'e', byte(port)} }

// Write sends a status, or a heartbeat for nil.
func Write(w io.Writer, s *Status) error {
	if s != nil {
		return json.NewEncoder(w).Encode(s)
	}
	_, err := io.WriteString(w, "\n")
	return err
}

// Reader reads the messages of an init, which may be hostile.
type Reader struct{ lines *bufio.Reader }

// NewReader returns a Reader of r.
func NewReader(r io.Reader) *Reader { return &Reader{bufio.NewReaderSize(r, maxLine)} }

// Read returns the next status, or nil for a heartbeat. No error quotes the message.
func (r *Reader) Read() (*Status, error) {
	line, err := r.lines.ReadSlice('\n')
	switch {
	case err == bufio.ErrBufferFull:
		return nil, fmt.Errorf("%w: it has more than %d bytes", ErrProtocol, maxLine)
	case err != nil || len(line) == 1:
		return nil, err
	}
	s := new(Status)
	if json.Unmarshal(line, s) != nil {
		return nil, fmt.Errorf("%w: it is not a status in JSON", ErrProtocol)
	}
	if why := s.check(); why != "" {
		return nil, fmt.Errorf("%w: %s", ErrProtocol, why)
	}
	return s, nil
}

func (s *Status) check() string {
	if len(s.Ports) > MaxPorts {
		return fmt.Sprintf("it has %d ports", len(s.Ports))
	}
	seen := map[string]bool{}
	for _, p := range s.Ports {
		switch {
		case !isName(p.ID) || !isName(p.Driver) || seen[p.ID]:
			return "a port's ID or driver is malformed, or the ID is repeated"
		case p.MAC[0]&1 != 0 || p.MAC == [6]byte{}:
			return "a port has no unicast address"
		case p.MTU < MinMTU || p.MTU > MaxMTU:
			return fmt.Sprintf("a port has an MTU of %d", p.MTU)
		case p.CardMTU != 0 && (p.CardMTU < MinMTU || p.CardMTU > p.MTU):
			return fmt.Sprintf("a port is set to an MTU of %d", p.CardMTU)
		}
		seen[p.ID] = true
	}
	return ""
}

func isName(s string) bool {
	return s != "" && len(s) <= maxName && !strings.ContainsFunc(s, func(r rune) bool {
		return (r < '0' || r > '9') && (r < 'a' || r > 'z') && (r < 'A' || r > 'Z') && !strings.ContainsRune("_-.:/", r)
	})
}
