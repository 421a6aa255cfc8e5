package scsi_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices"
	"ringo/devices/scsi"
	"ringo/devices/virtio"
	"ringo/devices/virtio/scsihost"
	"ringo/devices/virtio/virtiotest"
)

// virtioDriver follows section 5.6 of the virtio specification.
type virtioDriver struct {
	*virtiotest.Driver
	controller *virtio.Device
	calls      []*call // by tag
	flying     map[int]virtioCall
	eventRoom  map[int]virtio.Buffer
}

type virtioCall struct {
	*call
	response, data virtio.Buffer
}

func newVirtioDriver(t testing.TB, bus *scsi.Bus) driver {
	g := virtiotest.New(t)
	controller, err := scsihost.New(g.Host(), scsihost.Config{Name: "scsi0", Bus: bus, Queues: 1})
	require.NoError(t, err)
	d := &virtioDriver{Driver: g.Plug(1, controller), controller: controller, flying: map[int]virtioCall{}, eventRoom: map[int]virtio.Buffer{}}
	d.Start(^uint64(0), 16)
	for range 4 {
		room := d.Room(16)
		d.eventRoom[d.Queues[1].Add(nil, []virtio.Buffer{room})] = room
	}
	d.Queues[1].Kick()
	return d
}

func (d *virtioDriver) device() devices.Device { return d.controller }

func lunField(a scsi.Address) []byte { return []byte{1, a.Target, 0x40, a.LUN, 7: 0} }

func (d *virtioDriver) send(c *call) {
	header := make([]byte, 19+32)
	copy(header, le.AppendUint64(lunField(c.to), uint64(len(d.calls))))
	copy(header[19:], c.cdb)
	d.calls = append(d.calls, c)
	v := virtioCall{call: c, response: d.Room(12 + 96), data: d.Room(c.room)}
	out, in := []virtio.Buffer{d.Put(header)}, []virtio.Buffer{v.response}
	if len(c.out) != 0 {
		out = append(out, d.Put(c.out[:len(c.out)/3]), d.Put(c.out[len(c.out)/3:]))
	}
	if c.room != 0 {
		in = append(in, v.data)
	}
	d.flying[d.Queues[2].Add(out, in)] = v
	d.Queues[2].Kick()
}

func (d *virtioDriver) run(passed time.Duration) {
	d.Clock.Advance(passed)
	for n, _, ok := d.Queues[2].Used(); ok; n, _, ok = d.Queues[2].Used() {
		c := d.flying[n]
		response := d.Get(c.response)
		c.done = true
		c.refusal = map[byte]string{1: "overrun", 2: "aborted", 3: "no target", 4: "reset", 9: "failure"}[response[11]]
		if response[10] == 2 {
			c.sense = senseOf(response[12:])
		}
		if c.room != 0 {
			c.in = d.Get(c.data)[:c.room-int(le.Uint32(response[4:]))]
		}
	}
}

func (d *virtioDriver) manage(function byte, a scsi.Address, tag int) func() bool {
	response := d.Put([]byte{0xFF})
	request := le.AppendUint64(append([]byte{4: function, 7: 0}, lunField(a)...), uint64(tag))
	d.Queues[0].Add([]virtio.Buffer{d.Put(request)}, []virtio.Buffer{response})
	d.Queues[0].Kick()
	return func() bool { return d.Get(response)[0] == 0 }
}

func (d *virtioDriver) abort(c *call) func() bool { return d.manage(0, c.to, slices.Index(d.calls, c)) }

func (d *virtioDriver) resetUnit(a scsi.Address) func() bool { return d.manage(5, a, 0) }

func (d *virtioDriver) events() (all []string) {
	for n, _, ok := d.Queues[1].Used(); ok; n, _, ok = d.Queues[1].Used() {
		e := d.Get(d.eventRoom[n])
		name := map[[2]uint32]string{{1, 1}: "added", {1, 2}: "removed", {3, 0x09_2A}: "resized"}[[2]uint32{le.Uint32(e), le.Uint32(e[12:])}]
		all = append(all, fmt.Sprintf("%s %d:%d", name, e[5], be.Uint16(e[6:])))
	}
	return all
}

func (d *virtioDriver) scribble(p []byte) {
	for _, q := range d.Queues {
		q.Add([]virtio.Buffer{d.Put(p)}, []virtio.Buffer{d.Room(len(p))})
		q.Notify()
		q.Scribble(p)
		q.Notify()
	}
	d.Clock.Advance(time.Second)
}
