package e1000e_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/devices/devtest"
	"ringo/snapshot"
)

func TestEEPROM(t *testing.T) {
	d := newDriver(t)
	require.EqualValues(t, 0x300, d.get(EEC), "present, and loaded")
	d.set(EEC, 0x40)
	require.EqualValues(t, 0x3C0, d.get(EEC), "granted")
	var content []byte
	var sum uint16
	for i := range uint32(64) {
		d.set(EERD, i<<2|1)
		v := d.get(EERD)
		require.Equal(t, i<<2|2, v&0xFFFF)
		content, sum = le.AppendUint16(content, uint16(v>>16)), sum+uint16(v>>16)
	}
	require.EqualValues(t, 0xBABA, sum)
	require.Equal(t, own[:], content[:6])
	require.Equal(t, []uint32{2, 1<<31 | 0x100}, []uint32{d.get(RAL), d.get(RAH)})
}

func (d *driver) readPHY(reg uint32) uint32 {
	d.set(MDIC, 2<<26|1<<21|reg<<16)
	v := d.get(MDIC)
	require.Equal(d.t, 1<<28|2<<26|1<<21|reg<<16, v&^0xFFFF)
	return v & 0xFFFF
}

func (d *driver) writePHY(reg, v uint32) { d.set(MDIC, 1<<26|1<<21|reg<<16|v) }

func TestPHY(t *testing.T) {
	d := newDriver(t)
	require.EqualValues(t, 0x0141_0CB1, d.readPHY(2)<<16|d.readPHY(3))
	d.set(MDIC, 2<<26|2<<21)
	require.NotZero(t, d.get(MDIC)&(1<<30), "no PHY has that address")
	d.writePHY(0, 0x9340)
	require.EqualValues(t, 0x1140, d.readPHY(0), "reset and restart clear themselves")
	d.writePHY(16, 1)
	d.writePHY(22, 2)
	d.writePHY(16, 2)
	require.EqualValues(t, 2, d.readPHY(16))
	d.writePHY(22, 0)
	require.EqualValues(t, 1, d.readPHY(16))
}

func TestLink(t *testing.T) {
	d := newDriver(t)
	changed := func(up bool) {
		t.Helper()
		require.EqualValues(t, LSC, d.get(ICR))
		require.Equal(t, []bool{up, up, up}, []bool{d.get(STATUS)&2 != 0, d.readPHY(1)&4 != 0, d.readPHY(17)&0x400 != 0})
	}
	require.NoError(t, d.port.SetUp(false))
	changed(false)
	require.NoError(t, d.Pause(t.Context()))
	require.NoError(t, d.port.SetUp(true))
	require.Zero(t, d.get(ICR))
	require.NoError(t, d.Resume())
	changed(true)
	d.writePHY(0, 0x1940)
	changed(false)
	d.offer(1)
	d.arrive(plain(own, other, 60))
	d.send(plain(other, own, 60), 0, 0)
	require.Empty(t, d.take().data)
	require.Empty(t, d.sent())
}

func TestPorts(t *testing.T) {
	d := newDriver(t)
	d.bar(2).Write(0, le.AppendUint32(nil, MTA))
	d.bar(2).Write(4, []byte{1, 2, 3, 4})
	require.EqualValues(t, 0x04030201, d.get(MTA))
	p := make([]byte, 2)
	d.bar(2).Read(6, p)
	require.Equal(t, []byte{3, 4}, p)
}

func TestINTx(t *testing.T) {
	d := newDriver(t)
	d.set(ICS, RXT0)
	require.False(t, d.line.Level())
	d.set(IMS, RXT0|TXDW)
	require.True(t, d.line.Level())
	require.EqualValues(t, uint32(1<<31|RXT0), d.get(ICR))
	require.False(t, d.line.Level())

	d.set(CTRLEXT, IAME)
	d.set(IAM, TXDW)
	d.set(ICS, LSC)
	require.Equal(t, []uint32{LSC, LSC, RXT0 | TXDW}, []uint32{d.get(ICR), d.get(ICR), d.get(IMS)}, "not asserted")
	d.set(ICS, RXT0)
	d.get(ICR)
	require.Equal(t, []uint32{0, RXT0}, []uint32{d.get(ICR), d.get(IMS)})

	d.set(ICS, RXT0)
	d.set(CTRL, RST)
	require.False(t, d.line.Level())
}

func TestMSI(t *testing.T) {
	d := newDriver(t)
	at := d.capability(5)
	d.configure(at+12, 42)
	d.configure(at+2, 1)
	d.set(IMS, RXT0|TXDW)
	d.offer(3)
	d.arrive(plain(own, other, 60), plain(own, other, 60))
	d.arrive(plain(own, other, 60))
	require.Equal(t, []uint32{42}, d.interrupts())
	d.send(plain(other, own, 60), 0, 0)
	require.Len(t, d.interrupts(), 1)
	d.set(ICR, TXDW)
	require.Len(t, d.interrupts(), 1, "for the cause that is left")
	d.set(IMS, 8)
	d.set(ICS, 8)
	require.Len(t, d.interrupts(), 1, "Linux falls back to INTx without it")
	require.Zero(t, d.line.Rises())
}

func TestMSIX(t *testing.T) {
	d := newDriver(t)
	for v := range uint64(5) {
		d.bar(3).Write(16*v+8, le.AppendUint64(nil, v))
	}
	d.configure(d.capability(0x11)+3, 0x80)
	d.set(IVAR, 0xC0A09)
	d.set(EIAC, RxQ0|TxQ0)
	d.set(IAM, RxQ0|Other)
	d.set(CTRLEXT, EIAME)
	d.set(IMS, RxQ0|TxQ0|Other|LSC)
	d.offer(2)
	for range 2 {
		d.arrive(plain(own, other, 60))
		d.send(plain(other, own, 60), 0, 0)
	}
	require.Equal(t, []uint32{1, 2, 2}, d.interrupts(), "the receive queue has masked itself")
	require.NoError(t, d.port.SetUp(false))
	require.Equal(t, []uint32{4}, d.interrupts())
	require.EqualValues(t, Other|LSC|RxQ0, d.get(ICR)&(Other|LSC|RxQ0|TxQ0))
	d.set(IMS, RxQ0|Other)
	require.Equal(t, []uint32{1}, d.interrupts())
	d.set(ICS, RXO)
	d.set(ICR, Other)
	require.Zero(t, d.get(ICR))
}

// A NIC is saved between a context descriptor and the end of a frame.
func TestState(t *testing.T) {
	from, to := newDriver(t), newDriver(t)
	frame, tcp := ipFrame(other, own, ipv4, 6, pattern(100))
	from.writePHY(4, 0x01E1)
	from.set(IMS, TXDW)
	from.offer(2)
	from.arrive(plain(own, other, 60))
	from.put(txBuffers, frame)
	from.context(tcp, RS, 0)
	from.queue(txBuffers, data|uint32(len(frame)), TXSM<<8)
	from.set(TDT, from.queued)
	require.Empty(t, from.sent())
	require.NoError(t, from.Pause(t.Context()))
	require.NoError(t, to.Pause(t.Context()))
	devtest.Golden(t, "testdata/e1000e.state", from, newDriver(t))
	devtest.RoundTrip(t, from, to)
	require.True(t, to.line.Level())

	to.put(0, from.bytes(0, absent))
	to.queued, to.offered = from.queued, from.offered
	require.NoError(t, to.Resume())
	to.queue(0, data|EOP<<24, 0)
	to.set(TDT, to.queued)
	require.Equal(t, [][]byte{finished(frame, tcp, 16)}, to.sent())
	to.arrive(plain(own, other, 61))
	require.Len(t, to.take().data, 60)
	require.Len(t, to.take().data, 61)
	require.EqualValues(t, 0x01E1, to.readPHY(4))
}

// FuzzNIC takes descriptors for both rings, a frame, and accesses to the registers.
func FuzzNIC(f *testing.F) {
	frame, _ := ipFrame(own, other, ipv4, 6, pattern(300))
	descriptors := le.AppendUint64(le.AppendUint64(nil, 0), 100<<48|(DEXT|TSE)<<24)
	descriptors = le.AppendUint64(le.AppendUint64(descriptors, txBuffers), data|(TSE|EOP|RS|VLE)<<24|uint64(len(frame)))
	f.Add(descriptors, frame, []byte{0xC0, 0, 0, 0x82, 0x00, 0x01, 0x0A, 4, 0, 0, 0xC0, 0, 0, 0x82, 0x10, 0x38, 0, 0, 0, 0, 0xC0, 0, 0})
	f.Add(pattern(256), pattern(15), pattern(2000))
	f.Fuzz(func(t *testing.T, descriptors, frame, accesses []byte) {
		d := newDriver(t)
		descriptors = descriptors[:min(len(descriptors), 16*ringSize)]
		d.put(rxRing, descriptors)
		d.put(txRing, descriptors)
		d.put(txBuffers, frame[:min(len(frame), 1<<17)])
		d.set(RCTL, EN|UPE|MPE|LPE)
		d.set(CTRL, VME)
		tick := func(n uint8) {
			d.set(RDT, uint32(n+8)%ringSize)
			d.set(TDT, uint32(n+2)%ringSize)
			d.arrive(frame)
			d.clock.Advance(0)
		}
		devtest.Hammer(accesses, []devtest.Region{{Handler: d.bar(0), Size: 1 << 16}, {Handler: d.bar(2), Size: 32}}, tick)
		saved := devtest.State(t, d)
		require.NoError(t, d.Restore(d.Schema(), snapshot.NewDecoder(d.Schema(), saved)))
		require.Equal(t, saved, devtest.State(t, d))
	})
}
