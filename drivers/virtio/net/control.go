package net

import (
	"encoding/binary"
	"errors"
	"math/bits"
	"time"

	"ringo/drivers/dma"
	"ringo/drivers/nicio"
	"ringo/drivers/virtio"
)

// Commands of the control queue, and its good answer.
const (
	classMQ     = 4
	mqPairsSet  = 0
	mqRSSConfig = 1
	commandOK   = 0
)

const (
	// hashTypes are IPv4, TCP over IPv4, IPv6 and TCP over IPv6. The ports of UDP are left
	// out: fragments have none, and would overtake the others.
	hashTypes = 1<<0 | 1<<1 | 1<<3 | 1<<4
	maxTable  = 128
)

// commandTime is how long a device may take for a command.
const commandTime = 5 * time.Second

var (
	errRefused    = errors.New("the device refuses several queues")
	errUnanswered = errors.New("the device does not answer on its control queue")
)

// control is the control queue, by which the device is told to use several pairs of queues.
type control struct {
	q        *virtio.Queue
	memory   dma.Block
	commands [][]byte // each does that; the best is first
}

func (c *card) newControl(pairs int) (*control, error) {
	q, err := c.v.NewPolledQueue(2*c.maxPairs(), 1, 2)
	if err != nil {
		return nil, err
	}
	k := &control{q: q}
	if c.has(featureRSS) {
		k.commands = append(k.commands, c.rssCommand(pairs))
	}
	if c.has(featureMQ) { // the device steers a flow to the pair that has sent it last
		k.commands = append(k.commands, binary.LittleEndian.AppendUint16([]byte{classMQ, mqPairsSet}, uint16(pairs)))
	}
	k.memory, err = c.alloc(4096)
	return k, err
}

// rssCommand has struct virtio_net_rss_config.
func (c *card) rssCommand(pairs int) []byte {
	le := binary.LittleEndian
	entries := min(maxTable, 1<<bits.Len16(c.v.Read16(cfgTableSize)|1)/2)
	b := le.AppendUint32([]byte{classMQ, mqRSSConfig}, hashTypes&c.v.Read32(cfgHashTypes))
	b = le.AppendUint16(b, uint16(entries-1))
	b = le.AppendUint16(b, 0) // the queue of frames without a hash
	for i := range entries {
		b = le.AppendUint16(b, uint16(i%pairs))
	}
	b = le.AppendUint16(b, uint16(pairs))
	key := nicio.RSSKey()
	size := min(byte(len(key)), c.v.Read8(cfgKeySize))
	return append(append(b, size), key[:size]...)
}

// spread has the device use all pairs.
func (k *control) spread() (err error) {
	for _, command := range k.commands {
		if err = k.do(command); !errors.Is(err, errRefused) {
			break
		}
	}
	return err
}

// do waits until the device has carried out a command.
func (k *control) do(command []byte) error {
	n := copy(k.memory.Bytes, command)
	k.q.Set(0, 0, k.memory.Addr, uint32(n), false)
	k.q.Set(0, 1, k.memory.Addr+uint64(n), 1, true)
	k.q.End(0, 2)
	k.q.Send(0)
	k.q.Tell()
	for end := time.Now().Add(commandTime); time.Now().Before(end); time.Sleep(100 * time.Microsecond) {
		if _, _, ok := k.q.Poll(); !ok {
			continue
		}
		if k.memory.Bytes[n] != commandOK {
			return errRefused
		}
		return nil
	}
	return errUnanswered
}
