package e1000e_test

import (
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/backlog"
	"ringo/network/ether"
	"ringo/network/nettest"
)

// eachFormat runs f with each format of receive descriptors.
func eachFormat(t *testing.T, f func(t *testing.T, d *driver)) {
	for _, name := range []string{"legacy", "extended", "split"} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			if name != "legacy" {
				d.set(RFCTL, 1<<15)
			}
			if name == "split" {
				d.step = 2
				d.set(RCTL, d.get(RCTL)|1<<10)
				d.set(PSRCTL, 0x00_02_01_01) // 128 bytes, 1 KiB, 2 KiB
			}
			f(t, d)
		})
	}
}

func TestReceive(t *testing.T) {
	eachFormat(t, func(t *testing.T, d *driver) {
		d.set(RCTL, d.get(RCTL)|LPE)
		d.offer(ringSize/int(d.step) - 1)
		sizes := []int{60, 129, 1514, 2048, 2049, 9014, 3200, 3201, 9014, 64}
		for _, n := range sizes {
			d.arrive(plain(own, other, n))
			g := d.take()
			require.Equal(t, plain(own, other, n), g.data)
			require.EqualValues(t, DD|rxEOP, g.status)
			require.Equal(t, d.next, d.get(RDH))
			require.NotZero(t, d.get(ICR)&RXT0)
			d.offer(g.descriptors)
		}
		require.Equal(t, []uint32{uint32(len(sizes)), 0}, []uint32{d.get(GPRC), d.get(GPRC)})
	})
}

func TestBufferSizes(t *testing.T) {
	d := newDriver(t)
	for bits, descriptors := range map[uint32]int{0: 2, 1 << 16: 3, 2 << 16: 5, 3 << 16: 9, 1<<25 | 3<<16: 1, 1 << 27: 3} {
		d.set(RCTL, EN|LPE|SECRC|bits)
		d.offer(descriptors)
		d.arrive(plain(own, other, 2049))
		require.Equal(t, descriptors, d.take().descriptors, "RCTL %#x", bits)
	}
}

func TestPaddingAndFCS(t *testing.T) {
	d := newDriver(t)
	d.set(RCTL, EN)
	d.offer(2)
	d.arrive(plain(own, other, 100), plain(own, other, 20))
	d.take()
	want := append(plain(own, other, 20), make([]byte, 40)...)
	require.Equal(t, le.AppendUint32(want, crc32.ChecksumIEEE(want)), d.take().data)
}

func TestFilters(t *testing.T) {
	d := newDriver(t)
	group, second, stranger := ether.MAC{1, 0, 0x5E, 0, 0x34, 0x12}, ether.MAC{2, 0, 0, 0, 0, 7}, ether.MAC{2, 0, 0, 0, 0, 8}
	d.offer(1)
	passes := func(control uint32, frame []byte) bool {
		d.set(RCTL, EN|SECRC|control)
		d.arrive(frame)
		g := d.take()
		d.offer(g.descriptors)
		return g.descriptors != 0
	}
	to := func(m ether.MAC) []byte { return plain(m, other, 60) }
	d.set(RAL+8*15, 2)
	d.set(RAH+8*15, 0x700)
	require.False(t, passes(0, to(second)))
	d.set(RAH+8*15, 1<<31|0x700)
	require.True(t, passes(0, to(second)))
	for m, bit := range map[ether.MAC]uint32{stranger: UPE, group: MPE, ether.Broadcast: BAM} {
		require.False(t, passes(0, to(m)), m)
		require.True(t, passes(bit, to(m)), m)
	}
	for offset, hash := range []uint64{0x123, 0x246, 0x48D, 0x234} {
		require.False(t, passes(uint32(offset)<<12, to(group)))
		d.set(MTA+hash>>5*4, 1<<(hash&31))
		require.True(t, passes(uint32(offset)<<12, to(group)))
	}
	require.True(t, passes(VFE, to(own)))
	require.False(t, passes(VFE, nettest.Tag(to(own), 0x2005)))
	d.set(VFTA, 1<<5)
	require.True(t, passes(VFE, nettest.Tag(to(own), 0x2005)))
	require.True(t, passes(0, plain(own, other, 1518)))
	require.False(t, passes(0, plain(own, other, 1519)))
	require.EqualValues(t, 1, d.get(ROC))
}

func TestTagIsStripped(t *testing.T) {
	eachFormat(t, func(t *testing.T, d *driver) {
		frame := plain(own, other, 100)
		d.offer(2)
		d.arrive(nettest.Tag(frame, 0x2005))
		require.Equal(t, nettest.Tag(frame, 0x2005), d.take().data)
		d.set(CTRL, VME)
		d.arrive(nettest.Tag(frame, 0x2005))
		require.Equal(t, got{frame, DD | rxEOP | VP, 0x2005, 1}, d.take())
	})
}

func TestReceiveChecksums(t *testing.T) {
	eachFormat(t, func(t *testing.T, d *driver) {
		status := func(frame []byte, damaged int) uint32 {
			if damaged != 0 {
				frame[damaged]++
			}
			d.offer(1)
			d.arrive(append(frame, 9, 9)) // what follows the packet is not summed
			return d.take().status &^ (DD | rxEOP)
		}
		tcp4, at4 := ipFrame(own, other, ipv4, nettest.TCP, pattern(101))
		udp4, _ := ipFrame(own, other, ipv4, nettest.UDP, pattern(101))
		udp6, at6 := ipFrame(own, other, ipv6, nettest.UDP, pattern(101))
		require.EqualValues(t, IPCS|TCPCS, status(finished(tcp4, at4, 16), 0))
		require.EqualValues(t, IPCS|TCPCS|TCPE, status(finished(tcp4, at4, 16), 100))
		require.EqualValues(t, IPCS|TCPCS|IPE, status(finished(tcp4, at4, 16), 22))
		require.EqualValues(t, IPCS|IPE, status(finished(tcp4, at4, 16), 21), "a fragment")
		require.EqualValues(t, TCPCS|UDPCS, status(finished(udp6, at6, 6), 0))
		require.EqualValues(t, TCPCS|UDPCS|TCPE, status(finished(udp6, at6, 6), 30))
		clear(udp4[at4+6:][:2])
		require.EqualValues(t, IPCS, status(udp4, 0))
		d.set(RXCSUM, 0)
		require.Zero(t, status(finished(tcp4, at4, 16), 100))
	})
}

func TestBacklog(t *testing.T) {
	const room = 512
	d := newDriver(t)
	for i := range room + 2 {
		d.arrive(plain(own, other, 60+i))
	}
	require.Equal(t, []uint32{2, RXO}, []uint32{d.get(MPC), d.get(ICR)})
	require.EqualValues(t, backlog.Size, d.budget.Used())
	for i := range room {
		d.offer(1)
		require.Equal(t, plain(own, other, 60+i), d.take().data)
	}
	require.Zero(t, d.budget.Used())

	d.arrive(plain(own, other, 60))
	d.start()
	d.offer(1)
	require.Empty(t, d.take().data, "a reset drops what waits")
}

func TestSenderDoesNotFault(t *testing.T) {
	d := newDriver(t)
	d.offer(2)
	d.put(rxRing, le.AppendUint64(nil, absent-10))
	before := d.space.Used()
	d.arrive(plain(own, other, 60), plain(own, other, 61))
	require.Equal(t, before, d.space.Used())
	require.Zero(t, d.get(RDH))
	d.clock.Advance(0)
	require.EqualValues(t, 2, d.get(RDH))
	require.Equal(t, plain(own, other, 60), d.bytes(absent-10, 60))
	require.NotZero(t, d.get(ICR)&RXT0)
}

func TestAddressThatIsNotRAM(t *testing.T) {
	for name, abuse := range map[string]func(*driver){
		"receive ring":   func(d *driver) { d.set(RDBAL+4, 1) },
		"receive buffer": func(d *driver) { d.put(rxRing, le.AppendUint64(nil, 1<<64-1)) },
		"transmit ring": func(d *driver) {
			d.set(TDBAL+4, 1)
			d.set(TDT, 1)
		},
		"transmit buffer": func(d *driver) {
			d.queue(ramSize-1, EOP<<24|60, 0)
			d.set(TDT, 1)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			for range 2 {
				d.offer(1)
				abuse(d)
				d.arrive(plain(own, other, 60))
				d.clock.Advance(0)
				require.Zero(t, d.get(RDH)|d.get(TDH))
				require.Len(t, d.logged, 1)
				d.start()
			}
			d.send(plain(other, own, 60), 0, 0)
		})
	}
}

func TestNoDMAWhileStopped(t *testing.T) {
	for name, turn := range map[string]func(d *driver, on bool){
		"paused": func(d *driver, on bool) {
			require.NoError(t, d.Pause(t.Context()))
			if on {
				require.NoError(t, d.Resume())
			}
		},
		"not bus master": func(d *driver, on bool) { d.configure(4, map[bool]byte{false: 3, true: 7}[on]) },
		"master disable": func(d *driver, on bool) {
			d.set(CTRL, map[bool]uint32{false: 4}[on])
			require.Equal(t, on, d.get(STATUS)&(1<<19) != 0)
		},
	} {
		t.Run(name, func(t *testing.T) {
			d := newDriver(t)
			d.arrive(plain(own, other, 60))
			turn(d, false)
			d.offer(1)
			d.put(txBuffers, plain(other, own, 60))
			d.queue(txBuffers, EOP<<24|60, 0)
			d.set(TDT, 1)
			d.clock.Advance(0)
			require.Zero(t, d.get(RDH)|d.get(TDH))
			turn(d, true)
			d.clock.Advance(0)
			require.Len(t, d.take().data, 60)
			require.Len(t, d.sent(), 1)
		})
	}
}

func TestSenderLeavesEmptyDescriptorsToTheGuest(t *testing.T) {
	d := newDriver(t)
	d.offer(ringSize - 1)
	d.put(rxRing, make([]byte, 16*(ringSize-2)))
	d.arrive(plain(own, other, 60))
	require.Zero(t, d.get(RDH))
	d.clock.Advance(0)
	require.Equal(t, plain(own, other, 60), d.take().data)
}

func TestFrameLargerThanTheRingIsDropped(t *testing.T) {
	d := newDriver(t)
	d.set(RCTL, EN|LPE|SECRC|3<<16) // buffers of 256 bytes
	d.offer(ringSize - 1)
	largest := plain(own, other, 256*(ringSize-1))
	d.arrive(plain(own, other, len(largest)+1), largest)
	require.Equal(t, largest, d.take().data)
	require.EqualValues(t, 1, d.get(MPC))
}

func TestPanicUnderAFrameEndsTheVM(t *testing.T) {
	const msi = 5
	d := newDriver(t)
	d.configure(d.capability(msi)+2, 1)
	d.set(IMS, RXT0)
	d.offer(2)
	d.onMessage = func() { panic("a fault in the waking of a vCPU") }
	d.arrive(plain(own, other, 60))
	d.onMessage = nil
	require.Equal(t, []string{"nic0"}, d.failed)

	d.arrive(plain(own, other, 60))
	require.EqualValues(t, 1, d.get(GPRC), "it gets no more frames")
}
