package registry

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"

	"ringo/drivers/usb"
)

// Standard requests.
const (
	typeMask      = 0x60 // Linux: USB_TYPE_MASK
	recipientMask = 0x1f // Linux: USB_RECIP_MASK

	setFeature       = 3  // Linux: USB_REQ_SET_FEATURE
	setAddress       = 5  // Linux: USB_REQ_SET_ADDRESS
	getDescriptor    = 6  // Linux: USB_REQ_GET_DESCRIPTOR
	setConfiguration = 9  // Linux: USB_REQ_SET_CONFIGURATION
	setInterface     = 11 // Linux: USB_REQ_SET_INTERFACE

	kindConfiguration = 2      // Linux: USB_DT_CONFIG
	remoteWakeup      = 1 << 5 // Linux: USB_CONFIG_ATT_WAKEUP
)

// A session is the life of a leased device from one port reset to the next. It keeps the controller's endpoints in line
// with the endpoints that the guest has selected in the device.
type session struct {
	device    *usb.Device
	raw       usb.Raw
	life      context.Context
	end       context.CancelFunc
	transfers sync.WaitGroup
	used      atomic.Bool // the device may no longer be in its reset state

	turn     usb.Turn        // held during a control transfer; guards the fields below
	settings []usb.Interface // all alternate settings of the configuration
	active   []activeEndpoint
}

type activeEndpoint struct {
	usb.Endpoint
	owner uint8 // the number of its interface
}

// control performs a guest's control request. It stalls the requests that could disturb other devices on the bus:
// setting an address, and setting a feature of the device. Such features are test modes, link power management and
// remote wake-up.
func (s *session) control(ctx context.Context, r usb.Request, data []byte) (int, error) {
	s.turn.Lock()
	defer s.turn.Unlock()
	if r.Type == usb.ToHost && r.Code == getDescriptor {
		return s.describe(ctx, r, data)
	}
	s.used.Store(true)
	switch recipient := r.Type & recipientMask; {
	case r.Type&typeMask != 0:
	case r.Code == setConfiguration && r.Type == 0:
		return 0, s.setConfiguration(ctx, r)
	case r.Code == setInterface && r.Type == usb.ToInterface:
		return 0, s.setInterface(ctx, r)
	case r.Code == usb.ClearFeature && r.Type == usb.ToEndpoint && r.Value == 0:
		halted := endpoints(s.active, func(e activeEndpoint) bool { return e.Address == uint8(r.Index) })
		return 0, s.raw.Reconfigure(ctx, halted, halted, r)
	case r.Code == setAddress, r.Code == setConfiguration, r.Code == setInterface,
		r.Code == setFeature && recipient != usb.ToInterface && recipient != usb.ToEndpoint:
		return 0, usb.ErrStall
	}
	return s.raw.Control(ctx, r, data)
}

// describe reads a descriptor. It hides remote wake-up: the host's port is never suspended, so a
// guest that relied on it would not be woken.
func (s *session) describe(ctx context.Context, r usb.Request, data []byte) (int, error) {
	const attributes = 7
	n, err := s.raw.Control(ctx, r, data)
	if err != nil && !errors.Is(err, usb.ErrStall) {
		s.used.Store(true)
	}
	if r.Value>>8 == kindConfiguration && n > attributes {
		data[attributes] &^= remoteWakeup
	}
	return n, err
}

func (s *session) setConfiguration(ctx context.Context, r usb.Request) error {
	settings, err := s.device.Configuration(uint8(r.Value))
	if err != nil {
		return err
	}
	var next []activeEndpoint
	for _, f := range settings {
		if f.Alternate == 0 {
			next = s.activate(next, f)
		}
	}
	all := func(activeEndpoint) bool { return true }
	if err = s.raw.Reconfigure(ctx, endpoints(s.active, all), endpoints(next, all), r); err == nil {
		s.settings, s.active = settings, next
	}
	return err
}

func (s *session) setInterface(ctx context.Context, r usb.Request) error {
	i := slices.IndexFunc(s.settings, func(f usb.Interface) bool { return uint16(f.Number) == r.Index && uint16(f.Alternate) == r.Value })
	if i < 0 {
		return usb.ErrStall
	}
	own := func(e activeEndpoint) bool { return e.owner == s.settings[i].Number }
	next := s.activate(slices.DeleteFunc(slices.Clone(s.active), own), s.settings[i])
	err := s.raw.Reconfigure(ctx, endpoints(s.active, own), endpoints(next, own), r)
	if err == nil {
		s.active = next
	}
	return err
}

// activate appends a setting's valid bulk and interrupt endpoints to active, unless their addresses are taken.
func (s *session) activate(active []activeEndpoint, f usb.Interface) []activeEndpoint {
	for _, e := range f.Endpoints {
		e, ok := e.Sanitized(s.device.Speed())
		if ok && !slices.ContainsFunc(active, func(o activeEndpoint) bool { return o.Address == e.Address }) {
			active = append(active, activeEndpoint{e, f.Number})
		}
	}
	return active
}

func endpoints(active []activeEndpoint, which func(activeEndpoint) bool) (some []usb.Endpoint) {
	for _, e := range active {
		if which(e) {
			some = append(some, e.Endpoint)
		}
	}
	return some
}
