package registry

import (
	"context"
	"sync"

	"ringo/drivers/usb"
	"ringo/internal/usbdev"
)

// lease implements usbdev.Device. It outlasts port resets, each of which begins a new session.
type lease struct {
	speed usbdev.Speed
	life  context.Context
	end   context.CancelFunc

	mu      sync.Mutex
	session *session      // nil during a reset
	resumed chan struct{} // closed when session is set
}

func newLease(speed usbdev.Speed) *lease {
	l := &lease{speed: speed, resumed: make(chan struct{})}
	l.life, l.end = context.WithCancel(context.Background())
	return l
}

// Speed implements usbdev.Device.
func (l *lease) Speed() usbdev.Speed { return l.speed }

// Close implements usbdev.Device.
func (l *lease) Close() { l.end() }

func (l *lease) isClosed() bool { return l.life.Err() != nil }

// serve is the driver of a leased device, until its next port reset.
func (l *lease) serve(d *usb.Device) error {
	s := &session{device: d, raw: d.Raw(), turn: usb.NewTurn()}
	s.life, s.end = context.WithCancel(l.life)
	l.mu.Lock()
	l.session = s
	close(l.resumed)
	l.mu.Unlock()
	select {
	case <-s.life.Done():
	case <-d.Unplugged:
	}
	l.mu.Lock()
	l.endSession()
	l.mu.Unlock()
	s.transfers.Wait()
	return usb.ErrReset
}

// endSession cancels all transfers. The caller holds mu.
func (l *lease) endSession() {
	if l.session != nil {
		l.session.end()
		l.session, l.resumed = nil, make(chan struct{})
	}
}

// Reset implements usbdev.Device. Guests reset a port several times while they enumerate it. So the reset is skipped if
// the device has only been asked for its descriptors since the last one.
func (l *lease) Reset() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.session != nil && l.session.used.Load() {
		l.endSession()
	}
}

// Control implements usbdev.Device.
func (l *lease) Control(ctx context.Context, r usbdev.Request, data []byte) (int, error) {
	return l.do(ctx, func(ctx context.Context, s *session) (int, error) { return s.control(ctx, usb.Request(r), data) })
}

// Transfer implements usbdev.Device.
func (l *lease) Transfer(ctx context.Context, endpoint uint8, data []byte) (int, error) {
	return l.do(ctx, func(ctx context.Context, s *session) (int, error) { return s.raw.Transfer(ctx, endpoint, data) })
}

// do runs a transfer, and cancels it if its session ends.
func (l *lease) do(ctx context.Context, transfer func(context.Context, *session) (int, error)) (n int, err error) {
	s, err := l.join(ctx)
	if err != nil {
		return 0, err
	}
	defer s.transfers.Done()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(s.life, cancel)()
	err = usb.Guard(func() (err error) {
		n, err = transfer(ctx, s)
		return err
	})
	return n, err
}

// join waits for a session, and registers a transfer with it.
func (l *lease) join(ctx context.Context) (*session, error) {
	for !l.isClosed() {
		if ctx.Err() != nil {
			return nil, context.Canceled
		}
		l.mu.Lock()
		s, resumed := l.session, l.resumed
		if s != nil {
			s.transfers.Add(1)
		}
		l.mu.Unlock()
		if s != nil {
			return s, nil
		}
		select {
		case <-resumed:
		case <-ctx.Done():
		case <-l.life.Done():
		}
	}
	return nil, usb.ErrGone
}
