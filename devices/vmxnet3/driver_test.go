package vmxnet3_test

import (
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/diskio/diskiotest"
	"ringo/devices/nicio"
	"ringo/devices/vmxnet3"
	"ringo/memory"
	"ringo/memory/budget"
	"ringo/network/ether"
	"ringo/network/nettest"
	vswitch "ringo/network/switch"
)

var (
	le, be     = binary.LittleEndian, binary.BigEndian
	own, other = ether.MAC{2, 0, 0, 0xA, 0xB, 0xC}, ether.MAC{2, 0, 0, 0, 0, 2}
)

// The driver's structures, a page each, and its buffers.
const (
	shared memory.GPA = (1 + iota) << 12
	queueTable
	txRing
	txCompletions
	headRing
	bodyRing
	rxCompletions
	groupList

	rxBuffers, txBuffers memory.GPA = 1 << 20, 2 << 20
	ringSize, bufferSize            = 32, 2048
)

// Commands, modes and interrupts.
const (
	activate, reset, updateMode, updateGroups, updateFeatures = 0xCAFE0000, 0xCAFE0002, 0xCAFE0003, 0xCAFE0004, 0xCAFE0009
	getLink                                                   = 0xF00D0002
	unicast, groups, broadcast, promiscuous                   = 1, 2, 4, 0x10
	txVector, rxVector, eventVector                           = 0, 1, 2
)

// driver follows Linux's vmxnet3. Its NIC is on a switch with one more port.
type driver struct {
	*diskiotest.Guest
	nic       *vmxnet3.NIC
	t         testing.TB
	port, far *vswitch.Port
	wire      nettest.Sink // takes no offloads
	failed    []string     // the devices that have ended the VM

	queued, heads, bodies, taken int // counts of descriptors and completions
}

func newDriver(t testing.TB) *driver {
	d := &driver{Guest: diskiotest.NewGuest(t), t: t}
	d.Put(0, make([]byte, 3<<20))
	sw, err := vswitch.New(vswitch.Config{MTU: 9000})
	require.NoError(t, err)
	d.port, err = sw.Add(vswitch.PortConfig{Name: "guest", Tagged: []uint16{5}})
	require.NoError(t, err)
	d.far, err = sw.Add(vswitch.PortConfig{Name: "far", Tagged: []uint16{5}})
	require.NoError(t, err)
	d.wire.Takes.MTU = 9000
	d.far.Connect(&d.wire)
	account := budget.Fixed(1 << 20)
	d.nic, err = vmxnet3.New(nicio.Config{
		Name: "nic0", Link: d.port, MAC: own, Memory: d.Memory, Clock: d.Clock, Budget: account, Log: d.Host.Log,
		Failed: func(device string, _ any, _ []byte) { d.failed = append(d.failed, device) },
	})
	require.NoError(t, err)
	t.Cleanup(func() {
		require.NoError(t, d.nic.Close())
		require.Zero(t, account.Used())
	})
	d.Plug(d.nic)
	d.EnableMessages()
	d.describe()
	require.Zero(t, d.command(activate))
	d.unmask(txVector, rxVector, eventVector)
	return d
}

func (d *driver) put32(at memory.GPA, v uint32) { d.Put(at, le.AppendUint32(nil, v)) }

// describe writes the configuration with one queue for each direction.
func (d *driver) describe() {
	for at, v := range map[memory.GPA]memory.GPA{
		shared: 0xBABEFEE1, shared + 40: queueTable, shared + 60: 1<<16 | 1<<24,
		shared + 80: 1 | 3<<8 | eventVector<<16, shared + 120: unicast | broadcast, shared + 128: groupList, shared + 136: 1 << 5,

		queueTable + 16: txRing, queueTable + 32: txCompletions, queueTable + 56: ringSize, queueTable + 64: ringSize, queueTable + 72: txVector,

		queueTable + 256 + 16: headRing, queueTable + 256 + 24: bodyRing, queueTable + 256 + 32: rxCompletions,
		queueTable + 256 + 56: ringSize, queueTable + 256 + 60: ringSize, queueTable + 256 + 64: 2 * ringSize, queueTable + 256 + 72: rxVector,
	} {
		d.put32(at, uint32(v))
	}
	d.Store(d.BAR(1)+0x10, 4, uint64(shared))
	d.Store(d.BAR(1)+0x18, 4, 0)
}

func (d *driver) command(code uint64) (result uint64) {
	d.Store(d.BAR(1)+0x20, 4, code)
	return d.Load(d.BAR(1)+0x20, 4)
}

func (d *driver) unmask(vectors ...uint64) {
	for _, v := range vectors {
		d.Store(d.BAR(0)+8*v, 4, 0)
	}
}

// generation is that of a ring's entry with a count. The first round has 1.
func generation(count, size int) uint64 { return uint64(count/size+1) & 1 }

// send splits a frame into buffers of 16 KiB. offloads has bits of the second half of the first descriptor.
func (d *driver) send(frame []byte, offloads uint64) {
	const end = 1 << 44
	d.Put(txBuffers, frame)
	for at := 0; at < len(frame); at += 1 << 14 {
		size := min(len(frame)-at, 1<<14)
		word := uint64(size)&0x3FFF | generation(d.queued, ringSize)<<14 | offloads
		if at+size == len(frame) {
			word |= end
		}
		d.Put(txRing+16*memory.GPA(d.queued%ringSize), le.AppendUint64(le.AppendUint64(nil, uint64(txBuffers)+uint64(at)), word))
		d.queued++
	}
	d.Store(d.BAR(0)+0x600, 4, uint64(d.queued%ringSize))
	d.Settle()
}

func (d *driver) sent() (frames [][]byte) {
	for _, f := range d.wire.Take() {
		frames = append(frames, f.Data)
	}
	return frames
}

func bufferOf(ring, index int) memory.GPA {
	return rxBuffers + memory.GPA((ring*ringSize+index)*bufferSize)
}

// offer adds buffers to the two receive rings.
func (d *driver) offer(heads, bodies int) {
	add := func(ring int, base memory.GPA, count *int) {
		index := *count % ringSize
		word := bufferSize | uint64(ring)<<14 | generation(*count, ringSize)<<31
		d.Put(base+16*memory.GPA(index), le.AppendUint64(le.AppendUint64(nil, uint64(bufferOf(ring, index))), word))
		*count++
	}
	for range heads {
		add(0, headRing, &d.heads)
	}
	for range bodies {
		add(1, bodyRing, &d.bodies)
	}
	d.unmask(rxVector)
	d.Settle()
}

func (d *driver) arrive(frames ...[]byte) {
	for _, f := range frames {
		d.far.Send([]ether.Frame{nettest.Frame(f)})
	}
	d.Settle()
}

// received returns the new frames. It puts a tag back that the NIC has taken out, but with the priority 7.
func (d *driver) received() (frames [][]byte) {
	var frame []byte
	for ; ; d.taken++ {
		c := d.Get(rxCompletions+16*memory.GPA(d.taken%(2*ringSize)), 16)
		first, third := le.Uint32(c), le.Uint32(c[8:])
		if uint64(c[15]>>7) != generation(d.taken, 2*ringSize) {
			require.Empty(d.t, frame, "a frame lacks its end")
			return frames
		}
		require.Equal(d.t, frame == nil, first&(1<<15) != 0, "the start of a frame")
		frame = append(frame, d.Get(bufferOf(int(first>>16&0x3FF), int(first&0xFFF)), int(third&0x3FFF))...)
		if first&(1<<14) == 0 {
			continue
		}
		if third&(1<<15) != 0 {
			frame = nettest.Tag(frame, uint16(third>>16)|7<<13)
		}
		frames, frame = append(frames, slices.Clip(frame)), nil
	}
}

// frameTo returns a frame of a size, which differs from those of other sizes all through.
func frameTo(to, from ether.MAC, size int) []byte {
	return nettest.Ethernet(to, from, 0x88B5, diskiotest.Pattern(byte(size), 0, size)[:size-14])
}
