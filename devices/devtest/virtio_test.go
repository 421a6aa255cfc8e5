package devtest_test

import (
	"encoding/binary"
	"hash/crc32"

	"ringo/devices/virtio"
	"ringo/devices/virtio/balloon"
	"ringo/devices/virtio/blk"
	"ringo/devices/virtio/console"
	"ringo/devices/virtio/mem"
	"ringo/devices/virtio/net"
	"ringo/devices/virtio/rng"
	"ringo/devices/virtio/serial"
	"ringo/devices/virtio/vsock"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/storage/block"
)

// array is a disk in a slice.
type array struct{ data []byte }

func (a *array) Info() block.Info {
	return block.Info{Size: uint64(len(a.data)), Sector: 512, Physical: 512, Queues: 1, Cache: true, Discard: true, Zeroes: true}
}

func (a *array) Submit(_ int, batch []*block.Request) {
	info := a.Info()
	for _, r := range batch {
		err := info.Check(r)
		at := r.Offset
		for _, p := range r.Pieces {
			switch {
			case err != nil:
			case r.Op == block.Read:
				at += uint64(copy(p, a.data[at:]))
			case r.Op == block.Write:
				at += uint64(copy(a.data[at:], p))
			}
		}
		r.Finish(err, false)
	}
}

func (a *array) Abort(func(*block.Request) bool)           {}
func (a *array) NextData(at uint64) (start, length uint64) { return block.AllData(a, at) }
func (a *array) OnResize(func())                           {}

func (a *array) Close() error { return nil }

// wire is a link whose other end is the test.
type wire struct {
	card *card
	to   ether.Port
}

func (w *wire) Send(batch []ether.Frame) int {
	for _, f := range batch {
		w.card.tell(uint64(f.Len))
	}
	return len(batch)
}

func (w *wire) Features() ether.Features {
	return ether.Features{Checksum: true, TCP4: true, MTU: 1500}
}
func (w *wire) Connect(to ether.Port) { w.to = to }
func (w *wire) Up() bool              { return true }
func (w *wire) OnChange(func())       {}
func (w *wire) Close() error          { return nil }

func newBlock(c *card, h virtio.Host) (*virtio.Device, error) {
	c.disk = &array{make([]byte, 1<<12)}
	return blk.New(h, blk.Config{Name: "disk", Disk: c.disk, Queues: 2})
}

func newNet(c *card, h virtio.Host) (*virtio.Device, error) {
	mac := ether.MAC{2, 0, 0, 0, 0, 1}
	w := &wire{card: c}
	c.tells = true
	c.act(func(v uint64) uint64 {
		if _, out := c.under(0); w.to == nil || out == 0 || out > chains {
			return 0 // frames that wait for a buffer are lost when a VM moves
		}
		p := append(append(mac[:], 2, 0, 0, 0, 0, 2, 8, 0), make([]byte, 46+v%400)...)
		w.to.Send([]ether.Frame{{Pieces: [][]byte{p}, Len: len(p)}})
		return c.seen(0)
	})
	return net.New(h, net.Config{Name: "nic", Link: w, MAC: mac, Pairs: 1})
}

func newRNG(c *card, h virtio.Host) (*virtio.Device, error) {
	c.quiet = true
	return rng.New(h, "rng")
}

func newConsole(c *card, h virtio.Host) (*virtio.Device, error) {
	d, err := console.New(h, "console")
	d.SetOutput(func(p []byte) { c.tell(uint64(crc32.ChecksumIEEE(p))) })
	c.act(func(v uint64) uint64 { return uint64(d.Input(make([]byte, v%100))) })
	c.do(func(uint64) { d.ConfigChanged() })
	return d.Device, err
}

func newSerial(c *card, h virtio.Host) (*virtio.Device, error) {
	d, err := serial.New(h, "agent", "org.example.0")
	d.SetReceiver(func(p []byte) { c.tell(uint64(crc32.ChecksumIEEE(p))) })
	c.do(func(v uint64) { d.SetMark(v&1 != 0) })
	c.do(func(uint64) { d.ConfigChanged() })
	return d.Device, err
}

func newBalloon(c *card, h virtio.Host) (*virtio.Device, error) {
	d, err := balloon.New(h, "balloon")
	c.do(d.SetTarget)
	c.act(func(uint64) uint64 { return d.Actual() })
	return d.Device, err
}

// hotRegion is where virtio-mem plugs blocks.
var hotRegion = memory.Range{GPA: 1 << 32, Size: 8 * mem.BlockSize}

func newMem(c *card, h virtio.Host) (*virtio.Device, error) {
	d, err := mem.New(h, mem.Config{Name: "mem", Region: hotRegion, Limit: hotRegion.Size})
	c.blocks = d.Blocks()
	c.do(func(v uint64) { d.Request(v % 9 * mem.BlockSize) })
	return d.Device, err
}

// memRequest is a request of any type for one or two blocks of hotRegion.
func memRequest(v uint64) []byte {
	p := binary.LittleEndian.AppendUint64(nil, v&3)
	p = binary.LittleEndian.AppendUint64(p, uint64(hotRegion.GPA)+v>>4&7*mem.BlockSize)
	return binary.LittleEndian.AppendUint64(p, 1+v>>8&1)
}

func newVsock(c *card, h virtio.Host) (*virtio.Device, error) {
	c.tells = true
	d, err := vsock.New(h, "vsock", 7)
	return d.Device, err
}

func init() {
	for name, s := range map[string]func() *subject{
		"virtio/balloon": newCard("wwwwr", newBalloon),
		"virtio/blk":     newCard("bb", newBlock),
		"virtio/console": newCard("rw", newConsole),
		"virtio/mem":     newCard("m", newMem),
		"virtio/net":     newCard("rwb", newNet),
		"virtio/rng":     newCard("r", newRNG),
		"virtio/serial":  newCard("wwrwww", newSerial),
		"virtio/vsock":   newCard("rwr", newVsock),
	} {
		subjects[name] = s
	}
}
