package net

import (
	"encoding/binary"
	"slices"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/drivers/nicio"
	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/drivers/virtio/virtiotest"
	"ringo/network/nettest"
)

// Feature bits by the specification's names.
const (
	fCSUM, fGuestCSUM, fMTU, fMAC = 1 << 0, 1 << 1, 1 << 3, 1 << 5
	fGuestTSO, fHostTSO           = 1<<7 | 1<<8, 1<<11 | 1<<12
	fMrgRxbuf, fStatus, fCtrlVQ   = 1 << 15, 1 << 16, 1 << 17
	fMQ, fIndirect, fEventIdx     = 1 << 22, 1 << 28, 1 << 29
	fRSS                          = 1 << 60

	plain    = fCSUM | fGuestCSUM | fMTU | fMAC | fStatus | fIndirect | fEventIdx
	offloads = plain&^fMTU | fGuestTSO | fHostTSO | fMrgRxbuf
)

const (
	slots     = 256 // of each of the fake's queues
	fakePairs = 6
)

var le = binary.LittleEndian

// fake is a network device that keeps what it is to send.
type fake struct {
	*virtiotest.Device
	m       *pcitest.Machine
	sent    [][]byte // with their headers
	by      []int    // the pair of each
	stopped bool
	refuses []byte // commands of class MQ
	size    int    // of the receive buffers

	pairs int // in use
	table []uint16
	key   []byte
}

// newFake has so many vectors of MSI-X, or a line.
func newFake(features uint64, vectors int) *fake {
	m := pcitest.New()
	f := &fake{Device: virtiotest.New(m, 1, 2*fakePairs+1), m: m, pairs: 1}
	f.Config = slices.Concat(macA[:], []byte{1, 0, fakePairs, 0, 0xDC, 5, 0, 0, 0, 0, 0, 40, 64, 0, 0x3F, 0, 0, 0})
	f.Features, f.Serve = features, f.serve
	if vectors > 0 {
		f.Function.AddMSIX(vectors, 4)
	}
	m.Plug(pci.Address{Device: 5}, f.Function)
	return f
}

func (f *fake) serve(queue int, in, out [][]byte) int {
	switch {
	case queue == 2*fakePairs:
		out[0][0] = f.command(slices.Concat(in...))
		return 1
	case queue%2 == 0:
		if f.size == 0 {
			f.size = len(slices.Concat(out...))
		}
		return -1
	case queue/2 >= f.pairs:
		panic("a frame is in a queue that is not in use")
	case f.stopped:
		return -1
	}
	f.sent, f.by = append(f.sent, slices.Concat(in...)), append(f.by, queue/2)
	return 0
}

// command carries out VIRTIO_NET_CTRL_MQ_VQ_PAIRS_SET and VIRTIO_NET_CTRL_MQ_RSS_CONFIG.
func (f *fake) command(c []byte) (ack byte) {
	switch class, command, data := c[0], c[1], c[2:]; {
	case class != 4 || f.Agreed()&fCtrlVQ == 0 || slices.Contains(f.refuses, command):
	case command == 0 && f.Agreed()&fMQ != 0 && len(data) == 2:
		f.pairs = int(le.Uint16(data))
		return 0
	case command == 1 && f.Agreed()&fRSS != 0 && le.Uint32(data)&0x12 == 0x12: // TCP over IPv4 and IPv6
		entries := int(le.Uint16(data[4:])) + 1
		rest := data[8+2*entries:]
		if entries > 64 || entries&(entries-1) != 0 || int(rest[2]) != len(rest[3:]) {
			break
		}
		f.table, f.pairs, f.key = make([]uint16, entries), int(le.Uint16(rest)), rest[3:]
		_, _ = binary.Decode(data[8:], le, f.table)
		return 0
	}
	return 1
}

// pairOf is where RSS puts a frame.
func (f *fake) pairOf(frame []byte) int {
	return int(f.table[int(nettest.RSS(f.key, frame))%len(f.table)])
}

// arrive puts a frame behind the first 10 bytes of a header into as many buffers as it needs.
func (f *fake) arrive(pair int, header, frame []byte) bool {
	data := slices.Concat(header, make([]byte, 12-len(header)), frame)
	le.PutUint16(data[10:], uint16((len(data)+f.size-1)/f.size))
	return f.AnswerAt(2*pair, 0, slices.Collect(slices.Chunk(data, f.size))...)
}

func (f *fake) take() [][]byte {
	list := f.sent
	f.sent, f.by = nil, nil
	return list
}

// run gives a test the card with up to four pairs, in a time of its own.
func run(t *testing.T, make func() *fake, test func(t *testing.T, f *fake, c *nicio.Card)) {
	synctest.Test(t, func(t *testing.T) {
		f := make()
		defer f.m.Close()
		d := pci.Scan(f.m)[0]
		require.True(t, Match(d))
		c, err := Open(d, 4)
		require.NoError(t, err)
		defer func() {
			require.NoError(t, c.Close())
			require.Zero(t, f.m.Mem.Blocks())
		}()
		test(t, f, c)
	})
}

// with runs a test on a device with these features and MSI-X.
func with(t *testing.T, features uint64, test func(t *testing.T, f *fake, c *nicio.Card)) {
	run(t, func() *fake { return newFake(features, 8) }, test)
}

// on runs a test on a plain device with an interrupt line, and with messages.
func on(t *testing.T, test func(t *testing.T, f *fake, c *nicio.Card)) {
	t.Run("line", func(t *testing.T) { run(t, func() *fake { return newFake(plain, 0) }, test) })
	t.Run("MSI-X", func(t *testing.T) { with(t, plain, test) })
}
