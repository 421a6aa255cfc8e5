package scsi_test

import (
	"bytes"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/diskio/diskiotest"
	"ringo/devices/pvscsi"
	"ringo/devices/scsi"
	"ringo/memory"
)

// The pages of a pvscsiDriver. Each ring has one.
const (
	ringState memory.GPA = (1 + iota) << 12
	requestRing
	completionRing
	messageRing
	firstBuffer
)

// pvscsiDriver follows Linux's vmw_pvscsi.
type pvscsiDriver struct {
	*diskiotest.Guest
	adapter *pvscsi.Adapter
	calls   []pvscsiCall // by context, less 1
	free    memory.GPA
	stalled bool
}

type pvscsiCall struct {
	*call
	senseAt, dataAt memory.GPA
}

func (d *pvscsiDriver) Begin()    { d.stalled = true }
func (d *pvscsiDriver) BeginNow() { d.stalled = true }
func (d *pvscsiDriver) End()      { d.stalled = false }

func newPVSCSIDriver(t testing.TB, bus *scsi.Bus) driver {
	d := &pvscsiDriver{Guest: diskiotest.NewGuest(t), free: firstBuffer}
	d.adapter = pvscsi.New(d.Host, pvscsi.Config{Name: "scsi0", Bus: bus, Stall: d})
	d.Plug(d.adapter)
	d.EnableMessages()
	rings := make([]byte, 16+2*32*8)
	rings[0], rings[4] = 1, 1
	rings[8], rings[16], rings[16+32*8] = byte(ringState>>12), byte(requestRing>>12), byte(completionRing>>12)
	require.Zero(t, d.command(3, rings))
	require.NotZero(t, d.command(8, []byte{0: 1, 8: byte(messageRing >> 12), 8 + 16*8 - 1: 0}))
	d.Store(d.BAR(0)+0x2010, 4, 0xF)
	return d
}

func (d *pvscsiDriver) device() devices.Device { return d.adapter }

func (d *pvscsiDriver) command(code uint64, arguments []byte) (status uint64) {
	d.Store(d.BAR(0), 4, code)
	for word := range slices.Chunk(arguments, 4) {
		d.Store(d.BAR(0)+4, 4, uint64(le.Uint32(word)))
	}
	return d.Load(d.BAR(0)+8, 4)
}

func (d *pvscsiDriver) allocate(p []byte) memory.GPA {
	at := d.free
	d.free += memory.GPA(len(p)+63) &^ 63
	d.Put(at, p)
	return at
}

// advance returns the value of an index in the rings' state, and adds one to it.
func (d *pvscsiDriver) advance(index memory.GPA) memory.GPA {
	n := le.Uint32(d.Get(ringState+index, 4))
	d.Put(ringState+index, le.AppendUint32(nil, n+1))
	return memory.GPA(n)
}

// isEmpty looks at a ring's two indexes.
func (d *pvscsiDriver) isEmpty(producer memory.GPA) bool {
	return bytes.Equal(d.Get(ringState+producer, 4), d.Get(ringState+producer+4, 4))
}

// send gives data to the adapter in a list of two elements, and room as one buffer.
func (d *pvscsiDriver) send(c *call) {
	const withList, noData, toHost, toDevice = 1, 4, 8, 16
	v := pvscsiCall{call: c, senseAt: d.allocate(make([]byte, 96)), dataAt: d.allocate(make([]byte, c.room))}
	d.calls = append(d.calls, v)
	request := make([]byte, 128)
	le.PutUint64(request, uint64(len(d.calls)))
	le.PutUint64(request[8:], uint64(v.dataAt))
	le.PutUint64(request[16:], uint64(c.room+len(c.out)))
	le.PutUint64(request[24:], uint64(v.senseAt))
	request[32], request[36] = 96, noData
	if c.room != 0 {
		request[36] = toHost
	}
	if len(c.out) != 0 {
		var list []byte
		for _, part := range [][]byte{c.out[:len(c.out)/3], c.out[len(c.out)/3:]} {
			list = le.AppendUint64(le.AppendUint64(list, uint64(d.allocate(part))), uint64(len(part)))
		}
		le.PutUint64(request[8:], uint64(d.allocate(list)))
		request[36] = toDevice | withList
	}
	request[56] = byte(copy(request[40:], c.cdb))
	request[58], request[67] = c.to.LUN, c.to.Target
	d.Put(requestRing+d.advance(0)%32*128, request)
	d.Store(d.BAR(0)+0x4018, 4, 0)
}

func (d *pvscsiDriver) run(passed time.Duration) {
	d.Clock.Advance(passed)
	for !d.isEmpty(12) {
		entry := d.Get(completionRing+d.advance(16)%128*32, 32)
		c := d.calls[le.Uint64(entry)-1]
		c.done = true
		c.refusal = map[byte]string{0x11: "no target", 0x12: "overrun", 0x1A: "failure", 0x22: "reset", 0x26: "aborted"}[entry[20]]
		if entry[22] == 2 {
			c.sense = senseOf(d.Get(c.senseAt, 18))
		}
		if c.room != 0 {
			c.in = d.Get(c.dataAt, int(le.Uint64(entry[8:])))
		}
	}
}

// abort is over with the command's completion.
func (d *pvscsiDriver) abort(c *call) func() bool {
	context := 1 + slices.IndexFunc(d.calls, func(v pvscsiCall) bool { return v.call == c })
	d.command(6, []byte{0: byte(context), 8: c.to.Target, 15: 0})
	return func() bool { return c.done }
}

// resetUnit is over when the guest runs again.
func (d *pvscsiDriver) resetUnit(a scsi.Address) func() bool {
	d.command(5, []byte{0: a.Target, 11: 0})
	return func() bool { return !d.stalled }
}

func (d *pvscsiDriver) events() (all []string) {
	for !d.isEmpty(128) {
		m := d.Get(messageRing+d.advance(132)%32*128, 128)
		all = append(all, fmt.Sprintf("%s %d:%d", []string{"added", "removed"}[m[0]], m[8], m[13]))
	}
	return all
}

func (d *pvscsiDriver) scribble(p []byte) {
	pages := bytes.Repeat(p, 4096/len(p)+1)[:4096]
	d.Put(requestRing, pages)
	d.Put(ringState, []byte{32})
	d.Store(d.BAR(0)+0x4018, 4, 0)
	d.Put(ringState, pages)
	d.Store(d.BAR(0)+0x4018, 4, 0)
	d.command(uint64(p[0]%10), pages[:528])
	d.Store(d.BAR(0)+0x4018, 4, 0)
	d.Clock.Advance(time.Second)
}
