package nvmetcp

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"

	"ringo/storage/block"
)

// Config names a namespace, its portals and the host.
type Config struct {
	Dial      func(ctx context.Context, network, address string) (net.Conn, error)
	Host      string   // our own NQN
	Subsystem string   // the target's NQN
	Portals   []string // HOST:PORT, each a path
	Namespace uint32
	// Instance tells apart users of one namespace that have the same host NQN.
	Instance int
	// WithoutDigests turns the CRC-32C header and data digests off.
	WithoutDigests bool
	Log            func(format string, args ...any) // may be nil
	// Aborts is shared by all openings of the namespace on this node. It may be nil.
	Aborts *block.AbortRecord

	timeouts timeouts
}

// timeouts are the initiator's time limits.
type timeouts struct {
	connect     time.Duration // for each step until a new controller can be used
	stagger     time.Duration // for the other paths, when one has connected
	tick        time.Duration // between two Keep Alive commands
	silence     time.Duration // for the answer to one
	kato        time.Duration // the controller's keep-alive timeout
	command     time.Duration // for one command, while the controller answers Keep Alive
	undelivered time.Duration // for data that TCP cannot deliver to the I/O queue meanwhile
	retry       time.Duration // longest time between two attempts to connect
	poll        time.Duration // between two checks of namespace and reservation
	abort       time.Duration // for aborted requests, before their controller is dropped
	teardown    time.Duration // for the target to free a controller that we have dropped
	closing     time.Duration // for requests in flight at Close
	noPath      time.Duration // for requests that a Disk holds
}

var defaultTimeouts = timeouts{
	connect: 3 * time.Second, stagger: time.Second, tick: time.Second, silence: 2 * time.Second, kato: 3 * time.Second,
	command: 30 * time.Second, retry: 3 * time.Second, poll: 10 * time.Second, abort: 2 * time.Second,
	teardown: 500 * time.Millisecond, closing: 10 * time.Second, noPath: 2 * time.Minute, undelivered: 5 * time.Second,
}

// check validates a configuration and fills in defaults.
func (c *Config) check() error {
	c.timeouts = cmp.Or(c.timeouts, defaultTimeouts)
	c.Aborts = cmp.Or(c.Aborts, new(block.AbortRecord))
	if c.Log == nil {
		c.Log = func(string, ...any) {}
	}
	switch {
	case c.Dial == nil:
		return errors.New("NVMe/TCP: nothing to connect with")
	case len(c.Portals) == 0:
		return errors.New("NVMe/TCP: no portal: give the target's address, such as 192.0.2.10:4420")
	case c.Namespace == 0 || c.Namespace == allNamespaces:
		return fmt.Errorf("NVMe/TCP: namespace %d, want one from 1 to %d", c.Namespace, uint32(allNamespaces-1))
	}
	for _, p := range c.Portals {
		if _, _, err := net.SplitHostPort(p); err != nil {
			return fmt.Errorf("NVMe/TCP: portal %q: want HOST:PORT", p)
		}
	}
	return cmp.Or(checkNQN("host", c.Host), checkNQN("subsystem", c.Subsystem))
}

func checkNQN(whose, name string) error {
	if !strings.HasPrefix(name, "nqn.") || len(name) > 223 || strings.ContainsRune(name, 0) {
		return fmt.Errorf("NVMe/TCP: the %s's NQN is %.300q, want one such as nqn.2026-01.org.example:disks", whose, name)
	}
	return nil
}

// hostID is a host identifier. A registration belongs to it, and so to all its controllers.
type hostID [16]byte

// hostID derives an identifier, as a UUID of version 8, that a restart keeps.
func (c *Config) hostID(key uint64) hostID {
	sum := sha256.Sum256(fmt.Appendf(nil, "%s\x00%d\x00%d", c.Host, c.Instance, key))
	sum[6], sum[8] = sum[6]&0x0f|0x80, sum[8]&0x3f|0x80
	return hostID(sum[:16])
}
