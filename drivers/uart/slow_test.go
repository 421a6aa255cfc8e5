package uart

import (
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// slowPort is a 16550A that takes a character's time for each byte, as its data sheet says, and loses
// what is written to a full FIFO. Its edge-triggered interrupt reaches the driver unless lost is set.
type slowPort struct {
	mu        sync.Mutex
	character time.Duration
	lost      bool
	fifo      []byte
	sent      []byte
	input     []byte
	enabled   uint8
	emptied   bool // the cause "transmitter empty" is pending
	line      bool
	rings     chan error
}

func (s *slowPort) cause() uint8 {
	switch {
	case s.enabled&1 != 0 && len(s.input) > 0:
		return 0xc4
	case s.enabled&2 != 0 && s.emptied:
		return 0xc2
	}
	return 0xc1
}

// change runs f on the registers, and raises the interrupt at a rising edge.
func (s *slowPort) change(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
	was := s.line
	if s.line = s.cause()&1 == 0; s.line && !was && !s.lost {
		select {
		case s.rings <- nil:
		default:
		}
	}
}

func (s *slowPort) in(r uint16) (v uint8) {
	s.change(func() {
		switch r {
		case 0:
			v, s.input = s.input[0], s.input[1:]
		case 2:
			v = s.cause()
			s.emptied = s.emptied && v != 0xc2
		case 5:
			if len(s.fifo) == 0 {
				v = 0x60
			}
			v |= uint8(min(1, len(s.input)))
		}
	})
	return v
}

func (s *slowPort) out(r uint16, v uint8) {
	s.change(func() {
		switch {
		case r == 1:
			s.emptied = s.emptied || v&^s.enabled&2 != 0 && len(s.fifo) == 0
			s.enabled = v
		case r == 0 && len(s.fifo) < 16:
			s.fifo, s.emptied = append(s.fifo, v), false
			if len(s.fifo) == 1 {
				time.AfterFunc(s.character, s.shift)
			}
		}
	})
}

func (s *slowPort) shift() {
	s.change(func() {
		s.sent, s.fifo = append(s.sent, s.fifo[0]), s.fifo[1:]
		if s.emptied = len(s.fifo) == 0; !s.emptied {
			time.AfterFunc(s.character, s.shift)
		}
	})
}

func (s *slowPort) Wait() error  { return <-s.rings }
func (s *slowPort) Done()        {}
func (s *slowPort) Close() error { return nil }

// TestSlowPort: output is complete and takes little longer than the line needs, and input arrives,
// whether the interrupt does or not.
func TestSlowPort(t *testing.T) {
	text := strings.Repeat("0123456789", 30)
	for _, bitsPerSecond := range []time.Duration{1200, 9600, 115200} {
		for _, lost := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s := &slowPort{character: 10 * time.Second / bitsPerSecond, lost: lost, rings: make(chan error, 1)}
				warnings := make(chan string, 2)
				p := open("COM1", s, s, func(text string) { warnings <- text })
				start := time.Now()
				_, err := io.WriteString(p, text)
				require.NoError(t, err)
				require.Less(t, time.Since(start), 2*time.Duration(len(text))*s.character+interruptLimit)
				time.Sleep(warnAfter + time.Second)
				s.change(func() {
					require.Equal(t, text, string(s.sent))
					s.input = []byte("help")
				})
				got := make([]byte, 4)
				_, err = io.ReadFull(p, got)
				require.NoError(t, err)
				require.Equal(t, "help", string(got))
				require.Equal(t, lost, len(warnings) == 1)

				s.change(func() { s.lost, s.input = false, []byte("x") })
				time.Sleep(time.Second)
				require.False(t, p.isPolled(), "an interrupt has come")
				s.rings <- errors.New("the test ends")
			})
		}
	}
}
