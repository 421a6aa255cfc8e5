package rfb

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"sync"
	"time"

	"ringo/internal/locked"
	"ringo/internal/panics"
)

// ServerMemory is the heap that Serve needs at most. Most of it is the compressor.
const ServerMemory = 2 << 20

// The screen is polled while an update is requested: at fastPoll after a change or input, and
// then less and less often.
const (
	fastPoll = 30 * time.Millisecond
	slowPoll = 200 * time.Millisecond
	pollStep = 5 * time.Millisecond
	// maxRest bounds the rest after an update, which otherwise lasts as long as the update took.
	maxRest = 500 * time.Millisecond
)

// maxCutText bounds a viewer's clipboard, which is read and dropped.
const maxCutText = 16 << 20

// ErrPanic says that Input has panicked.
var ErrPanic = errors.New("panic")

// Config is what a server shows.
type Config struct {
	Name   string
	Screen Screen
	Input  Input // nil: the viewer only watches
}

// options are what a viewer has asked for by SetPixelFormat and SetEncodings.
type options struct {
	format                         pixelFormat
	zrle, desktopSize, extendedKey bool
}

// request is what a viewer waits for.
type request struct {
	options
	pending bool
	lost    rect // to be sent even if it is unchanged
}

// session is what the two goroutines of a server share.
type session struct {
	wake chan struct{} // a request or input has come

	mu            sync.Mutex
	request       request
	width, height int // of the last Frame
}

// Serve serves a viewer after Accept, until it disconnects or breaks the protocol. Then it
// releases the keys and buttons that the viewer holds, and closes conn.
func Serve(conn io.ReadWriteCloser, c Config) (err error) {
	s := &session{wake: make(chan struct{}, 1), request: request{options: options{format: nativeFormat}}}
	ended := make(chan struct{})
	var readErr error
	panics.Go(func() {
		defer close(ended)
		defer conn.Close() // which ends a write that waits
		defer func() {
			if p := recover(); p != nil {
				panics.Report(p)
				readErr = fmt.Errorf("%w: %v\n%s", ErrPanic, p, debug.Stack())
			}
		}()
		readErr = s.listen(bufio.NewReader(conn), c.Input)
	})
	defer func() {
		_ = conn.Close()
		<-ended
		if err == nil || errors.Is(readErr, ErrProtocol) || errors.Is(readErr, ErrPanic) {
			err = readErr
		}
	}()
	return s.show(newUpdater(conn), c, ended)
}

// poll is the Screen's, and notes the size for the pointer.
func (s *session) poll(screen Screen) Frame {
	f := screen.Poll()
	width, height := f.Size()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.width, s.height = width, height
	return f
}

// take returns the pending request, if there is one. putBack leaves it pending.
func (s *session) take() request {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.request
	s.request.pending, s.request.lost = false, rect{}
	return r
}

func (s *session) putBack() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.request.pending = true
}

// show sends updates until ended is closed.
func (s *session) show(u *updater, c Config, ended <-chan struct{}) error {
	if err := u.serverInit(s.poll(c.Screen), c.Name); err != nil {
		return err
	}
	for interval := fastPoll; ; {
		var again <-chan time.Time
		if r := s.take(); r.pending {
			began := time.Now()
			sent, err := u.update(s.poll(c.Screen), r)
			if err != nil {
				return err
			}
			if sent {
				interval = fastPoll
			} else {
				s.putBack()
				interval = min(interval+pollStep, slowPoll)
				again = time.After(interval)
			}
			// A viewer takes about half a CPU at most, whatever it sends and the guest draws.
			took := time.Since(began)
			select {
			case <-time.After(max(fastPoll-took, min(took, maxRest))):
			case <-ended:
				return nil
			}
		}
		select {
		case <-s.wake:
			interval = fastPoll
		case <-again:
		case <-ended:
			return nil
		}
	}
}

// messageSizes maps each type of a viewer's message to the size of its fixed
// part, without the type byte.
var messageSizes = map[byte]int{
	setPixelFormat: 3 + pixelFormatSize, setEncodings: 3, updateRequest: 9,
	keyEvent: 7, pointerEvent: 5, clientCutText: 7, qemuMessage: 11,
}

// listen reads the viewer's messages. A disconnect between two is no error.
func (s *session) listen(r *bufio.Reader, input Input) error {
	if input == nil {
		input = noInput{}
	}
	keys, mouse := keyboard{input: input}, pointer{input: input}
	defer keys.release()
	defer mouse.release()
	var buf [3 + pixelFormatSize]byte
	for {
		kind, err := r.ReadByte()
		if err == io.EOF {
			return nil
		} else if err != nil {
			return err
		}
		p := buf[:messageSizes[kind]]
		if _, err := io.ReadFull(r, p); err != nil {
			return err
		}
		switch {
		case kind == setPixelFormat:
			err = s.setPixelFormat(p[3:])
		case kind == setEncodings:
			err = s.setEncodings(r, int(be.Uint16(p[1:])))
		case kind == updateRequest:
			s.requestUpdate(p[0] != 0, parseRect(p[1:]))
		case kind == keyEvent:
			keys.keysym(be.Uint32(p[3:]), p[0] != 0)
		case kind == qemuMessage && p[0] == qemuKeyEvent:
			keys.extended(be.Uint32(p[3:]), be.Uint32(p[7:]), be.Uint16(p[1:]) != 0)
		case kind == pointerEvent:
			locked.Do(&s.mu, func() { mouse.width, mouse.height = s.width, s.height })
			mouse.event(int(be.Uint16(p[1:])), int(be.Uint16(p[3:])), p[0])
		case kind == clientCutText && be.Uint32(p[3:]) <= maxCutText:
			_, err = r.Discard(int(be.Uint32(p[3:])))
		default:
			err = fmt.Errorf("%w: a message of type %d is unknown or too long", ErrProtocol, kind)
		}
		if err != nil {
			return err
		}
		select {
		case s.wake <- struct{}{}:
		default:
		}
	}
}

func (s *session) setPixelFormat(p []byte) error {
	f, err := parsePixelFormat(p)
	if err == nil {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.request.format = f
	}
	return err
}

func (s *session) setEncodings(r io.Reader, n int) error {
	var o options
	var p [4]byte
	for chosen := false; n > 0; n-- {
		if _, err := io.ReadFull(r, p[:]); err != nil {
			return err
		}
		switch e := int32(be.Uint32(p[:])); {
		case (e == encodingZRLE || e == encodingRaw) && !chosen:
			o.zrle, chosen = e == encodingZRLE, true
		case e == encodingDesktopSize:
			o.desktopSize = true
		case e == encodingExtendedKey:
			o.extendedKey = true
		}
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	o.format = s.request.format
	s.request.options = o
	return nil
}

// requestUpdate merges a request with the pending one. All changes are sent, also outside area.
func (s *session) requestUpdate(incremental bool, area rect) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.request.pending = true
	if !incremental {
		s.request.lost = s.request.lost.union(area)
	}
}
