package scsihost

import (
	"errors"

	"ringo/devices/scsi"
	"ringo/devices/scsi/sense"
	"ringo/devices/virtio"
)

// An event (section 5.6.6.3 "Device Operation: eventq") has its type, a LUN and a reason.
const (
	eventLUN    = 4
	eventReason = 12
	eventSize   = 16

	eventTransportReset  = 1 // Linux: VIRTIO_SCSI_T_TRANSPORT_RESET
	eventParameterChange = 3 // Linux: VIRTIO_SCSI_T_PARAM_CHANGE

	reasonRescan  = 1 // Linux: VIRTIO_SCSI_EVT_RESET_RESCAN
	reasonRemoved = 2 // Linux: VIRTIO_SCSI_EVT_RESET_REMOVED
)

var errEvent = errors.New("a buffer is too short for an event")

// serveEvents tells the driver of the bus's events. They wait while it has no buffer, so it misses none.
func (m *model) serveEvents(q *virtio.Queue) {
	for m.bus.HasEvents() {
		c := q.Pop()
		if c == nil {
			return
		}
		event, wanted := m.takeEvent()
		if !wanted {
			q.Unpop([]*virtio.Chain{c})
			continue
		}
		if c.WriteAt(event[:], 0) != nil {
			c.Fail(errEvent)
		}
		q.Push(c, eventSize, false)
	}
}

// takeEvent encodes the next event. It is not wanted if the driver has declined its feature.
func (m *model) takeEvent() (p [eventSize]byte, wanted bool) {
	e, ok := m.bus.TakeEvent()
	kind, reason, feature := uint32(eventTransportReset), uint32(reasonRescan), uint64(featureHotplug)
	switch e.Change {
	case scsi.Removed:
		reason = reasonRemoved
	case scsi.Resized:
		kind, feature = eventParameterChange, featureChange
		reason = uint32(sense.CapacityChanged.ASC()) | uint32(sense.CapacityChanged.ASCQ())<<8
	}
	le.PutUint32(p[:], kind)
	// Linux takes the two bytes of the LUN as its number, so they have no flat format here.
	copy(p[eventLUN:], []byte{1, e.Target, 0, e.LUN})
	le.PutUint32(p[eventReason:], reason)
	return p, ok && m.device.Features()&feature != 0
}
