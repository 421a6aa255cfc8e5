package vmxnet3_test

import (
	"bytes"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/devices/diskio/diskiotest"
	"ringo/memory"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/snapshot"
)

func TestFramesPassRoundTheRings(t *testing.T) {
	d := newDriver(t)
	for size := 60; size < 60+5*ringSize; size++ {
		d.send(frameTo(other, own, size), 0)
		require.Equal(t, [][]byte{frameTo(other, own, size)}, d.sent())
		d.offer(1, 0)
		d.arrive(frameTo(own, other, size))
		require.Equal(t, [][]byte{frameTo(own, other, size)}, d.received())
		require.Equal(t, []uint32{txVector, rxVector}, d.Signalled())
		d.unmask(txVector)
	}
}

func TestAnInterruptWaitsUntilItIsUnmasked(t *testing.T) {
	d := newDriver(t)
	d.send(frameTo(other, own, 60), 0)
	d.send(frameTo(other, own, 60), 0)
	require.Len(t, d.Signalled(), 1, "the first has masked it")
	d.unmask(txVector)
	require.Len(t, d.Signalled(), 1)
}

func TestAJumboFrameWaitsUntilAllOfItFits(t *testing.T) {
	d := newDriver(t)
	jumbo, next := frameTo(own, other, 9000), frameTo(own, other, 100)
	d.offer(2, 3)
	d.arrive(jumbo, next)
	require.Empty(t, d.received())
	d.offer(0, 1)
	require.Equal(t, [][]byte{jumbo, next}, d.received())
}

func TestSegmentationWithATag(t *testing.T) {
	const mss, headers = 1000, 14 + 20 + 20
	d := newDriver(t)
	from, to := netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("192.0.2.2")
	payload := diskiotest.Pattern(1, 0, 40_000)
	frame := nettest.Ethernet(other, own, 0x0800, nettest.IP(from, to, nettest.TCP, nettest.TCP, nil, nettest.Segment(from, to, 1, 0x10, payload)))
	// Linux leaves the length out of the pseudo-header's sum.
	be.PutUint16(frame[34+16:], nettest.Sum(append(append(from.AsSlice(), to.AsSlice()...), 0, nettest.TCP)))
	d.send(frame, mss<<18|headers<<32|3<<42|1<<47|5<<48)
	var joined []byte
	for _, segment := range d.sent() {
		r, err := nettest.Parse(segment) // it checks the sums
		require.NoError(t, err)
		require.True(t, r.Tagged)
		require.Len(t, r.Payload, mss)
		joined = append(joined, r.Payload...)
	}
	require.Equal(t, payload, joined)
}

func TestTheFilterFollowsTheDriver(t *testing.T) {
	d := newDriver(t)
	group := ether.MAC{1, 0, 0x5E, 0, 0, 9}
	passing := func() (passed []bool) {
		for _, to := range []ether.MAC{own, ether.Broadcast, group, {1, 0, 0x5E, 0, 0, 8}, {2, 0, 0, 0, 0, 7}} {
			d.arrive(frameTo(to, other, 60))
			passed = append(passed, len(d.received()) == 1)
		}
		return passed
	}
	d.offer(ringSize, 0)
	require.Equal(t, []bool{true, true, false, false, false}, passing())
	d.Put(groupList, group[:])
	d.put32(shared+124, 6)
	d.put32(shared+120, unicast|groups)
	d.command(updateGroups)
	d.command(updateMode)
	require.Equal(t, []bool{true, false, true, false, false}, passing())
	d.put32(shared+120, promiscuous)
	d.command(updateMode)
	require.Equal(t, []bool{true, true, true, true, true}, passing())
}

func TestTagsAreTakenOutOnRequest(t *testing.T) {
	d := newDriver(t)
	plain := frameTo(own, other, 80)
	d.offer(2, 0)
	d.arrive(nettest.Tag(plain, 5))
	d.put32(shared+24, 4)
	d.command(updateFeatures)
	d.arrive(nettest.Tag(plain, 5))
	require.Equal(t, [][]byte{nettest.Tag(plain, 5), nettest.Tag(plain, 5|7<<13)}, d.received())
}

func TestTheDriverHearsOfItsLink(t *testing.T) {
	d := newDriver(t)
	require.EqualValues(t, 10_000<<16|1, d.command(getLink))
	require.NoError(t, d.port.SetUp(false))
	d.Settle()
	require.Equal(t, []uint32{eventVector}, d.Signalled())
	require.Equal(t, []byte{4}, d.Get(shared+696, 1))
	require.Zero(t, d.command(getLink))
}

func TestTheSerialNumberFollowsFromTheMACAddress(t *testing.T) {
	d := newDriver(t)
	require.EqualValues(t, 3, d.Load(d.Config+0x100, 2))
	require.Equal(t, []uint64{0x0C0B0AFE, 0xFF000002}, []uint64{d.Load(d.Config+0x104, 4), d.Load(d.Config+0x108, 4)})
}

func TestAnAddressOutsideRAMStopsTheNICUntilAReset(t *testing.T) {
	d := newDriver(t)
	d.Put(txRing, le.AppendUint64(le.AppendUint64(nil, 1<<40), 60|1<<14|1<<44))
	d.Store(d.BAR(0)+0x600, 4, 1)
	require.Len(t, d.Logged, 1)
	d.send(frameTo(other, own, 60), 0)
	require.Empty(t, d.sent())
	d.command(reset)
	require.Zero(t, d.command(activate))
	d.queued = 0
	d.send(frameTo(other, own, 60), 0)
	require.Len(t, d.sent(), 1)
}

func TestSavedState(t *testing.T) {
	d, blank := newDriver(t), newDriver(t).nic
	d.offer(2, 0)
	d.arrive(frameTo(own, other, 60))
	d.send(frameTo(other, own, 60), 0)
	require.NoError(t, d.nic.Pause(t.Context()))
	require.NoError(t, blank.Pause(t.Context()))
	devtest.Golden(t, "testdata/vmxnet3-1.state", d.nic, blank)
	devtest.RoundTrip(t, d.nic, blank)

	state, schema := devtest.State(t, d.nic), d.nic.Schema()
	d.nic.Reset()
	require.NoError(t, d.nic.Restore(schema, snapshot.NewDecoder(schema, state)))
	require.NoError(t, d.nic.Resume())
	d.arrive(frameTo(own, other, 61))
	d.send(frameTo(other, own, 61), 0)
	require.Len(t, d.received(), 2)
	require.Len(t, d.sent(), 2)
}

// FuzzRings fills the rings with some bytes, changes the configuration, and accesses the registers. The NIC's state must
// stay one that can be restored.
func FuzzRings(f *testing.F) {
	for i := range 64 {
		descriptor := le.AppendUint64(le.AppendUint64(nil, uint64(txBuffers)), uint64(i)*0x9E37_79B9_7F4A_7C15|1<<14|1<<31)
		f.Add(descriptor, uint16(i*8), diskiotest.Pattern(byte(i), uint64(i)<<40, 96))
	}
	f.Fuzz(func(t *testing.T, descriptor []byte, field uint16, accesses []byte) {
		if len(descriptor) == 0 {
			return
		}
		d := newDriver(t)
		d.Put(txRing, bytes.Repeat(descriptor, 4*4096/len(descriptor)+1)[:4*4096])
		work := func(uint8) {
			d.Store(d.BAR(0)+0x600, 4, 0)
			d.far.Send([]ether.Frame{nettest.Frame(frameTo(own, other, 3000))})
			d.Clock.Advance(time.Millisecond)
		}
		work(0)
		d.command(reset)
		d.Put(queueTable+memory.GPA(field%512), descriptor[:1])
		d.command(activate)
		bars := d.nic.Function().BARs
		devtest.Hammer(accesses, []devtest.Region{{Handler: bars[0].Handler, Size: 0xA00}, {Handler: bars[1].Handler, Size: 0x48}}, work)
		require.NoError(t, d.nic.Pause(t.Context()))
		devtest.RoundTrip(t, d.nic, d.nic)
	})
}

func TestPanicUnderAFrameEndsTheVM(t *testing.T) {
	d := newDriver(t)
	d.offer(2, 0)
	d.OnMessage = func() { panic("a fault in the waking of a vCPU") }
	d.arrive(frameTo(own, other, 60), frameTo(own, other, 61))
	require.Equal(t, []string{"nic0"}, d.failed)
	require.Len(t, d.received(), 1, "it gets no more frames")
}
