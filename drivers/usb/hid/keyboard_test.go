package hid

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/usb"
)

// fake is the link to a keyboard, and its pipe.
type fake struct {
	reports  chan []byte
	requests []usb.Request
	lamps    []byte
	refuses  bool
}

func (f *fake) Raw() usb.Raw { return nil }

func (f *fake) Control(r usb.Request, data []byte) (int, error) {
	f.requests = append(f.requests, r)
	if f.refuses && r.Type != 0 {
		return 0, usb.ErrStall
	}
	f.lamps = append(f.lamps, data...)
	return len(data), nil
}

func (f *fake) SetPacketSize(int) error                      { return nil }
func (f *fake) BecomeHub(int, int) error                     { return nil }
func (f *fake) Listen(usb.Endpoint) (usb.Pipe, error)        { return f, nil }
func (f *fake) OpenBulk(_, _ usb.Endpoint) (usb.Bulk, error) { return nil, usb.ErrStall }
func (f *fake) Close()                                       {}
func (f *fake) send(modifiers byte, keys ...byte)            { f.reports <- report(modifiers, keys...) }
func report(modifiers byte, keys ...byte) (all []byte) {
	return append([]byte{modifiers, 0}, append(keys, make([]byte, 6-len(keys))...)...)
}

func (f *fake) Next() ([]byte, error) {
	if b, ok := <-f.reports; ok {
		return b, nil
	}
	return nil, usb.ErrGone
}

func keyboard() usb.Interface {
	return usb.Interface{Class: 3, Subclass: 1, Protocol: 1, Endpoints: []usb.Endpoint{{Address: 0x81, Attributes: 3, MaxPacket: 8, Interval: 10}}}
}

// on runs a test with a keyboard. Typed gives what came since it was called last.
func on(t *testing.T, f *fake, test func(typed func() string)) {
	synctest.Test(t, func(t *testing.T) {
		f.reports = make(chan []byte)
		k, err := Open(&usb.Device{Link: f, Interfaces: []usb.Interface{{Class: 3, Subclass: 1, Protocol: 2}, keyboard()}})
		require.NoError(t, err)
		all, ended := make(chan string, 100), make(chan error)
		go func() { ended <- k.Serve(func(s string) { all <- s }) }()
		test(func() (typed string) {
			synctest.Wait()
			for len(all) > 0 {
				typed += <-all
			}
			return typed
		})
		close(f.reports)
		require.ErrorIs(t, <-ended, usb.ErrGone)
	})
}

func TestRepeat(t *testing.T) {
	f := &fake{}
	on(t, f, func(typed func() string) {
		f.send(0, 4)
		time.Sleep(repeatDelay - time.Millisecond)
		require.Equal(t, "a", typed())
		time.Sleep(time.Millisecond + 2*repeatTime)
		require.Equal(t, "aaa", typed())
		f.send(2, 4, 5)
		time.Sleep(repeatDelay)
		require.Equal(t, "BB", typed(), "the last key repeats itself")
		f.send(0, 4)
		time.Sleep(time.Hour)
		require.Empty(t, typed(), "and no other after it")
		f.send(0, 0x39)
		time.Sleep(time.Hour)
		require.Empty(t, typed())
		require.Equal(t, []byte{lampNum, lampNum | lampCaps}, f.lamps, "locks do not repeat themselves")
	})
}

func TestReports(t *testing.T) {
	f := &fake{refuses: true}
	on(t, f, func(typed func() string) {
		for _, c := range []struct {
			name    string
			reports [][]byte
			want    string
		}{
			{"overlapping", [][]byte{report(0, 4), report(0, 4, 5), report(0, 5), report(0, 5, 6)}, "abc"},
			{"several at once", [][]byte{report(0, 4, 5, 6)}, "abc"},
			{"Ctrl-C on the right", [][]byte{report(0x10, 6)}, "\x03"},
			{"Alt and an arrow", [][]byte{report(4, 0x52)}, "\x1b[1;3A"},
			{"Shift-Page Up", [][]byte{report(0x20, 0x4b)}, "\x1b[5;2~"},
			{"keypad", [][]byte{report(0, 0x5f), report(0, 0x53), report(0, 0x5f), report(0, 0x53)}, "7\x1b[H"},
			{"too many are down", [][]byte{report(0, 4), report(2, 1, 1, 1, 1, 1, 1), report(2, 4), report(2, 4, 5)}, "aB"},
			{"short", [][]byte{{0, 0, 4}, {}, {2}}, ""},
			{"modifiers and unknown keys among the keys", [][]byte{report(0, 0xe1, 0xff, 0xa0, 0x65, 4)}, "a"},
			{"one key many times", [][]byte{report(0, 4, 4, 4)}, "a"},
		} {
			for _, r := range append(c.reports, report(0)) {
				f.reports <- r
			}
			require.Equal(t, c.want, typed(), c.name)
		}
		lamps := 0
		for _, r := range f.requests {
			if r.Code == setReport && r.Type != 0 {
				lamps++
			}
		}
		require.Equal(t, 1, lamps, "a keyboard without lamps is asked once")
	})
}

// broken is a pipe with a fault of Ringo's.
type broken struct{}

func (broken) Next() ([]byte, error) { panic("a bug") }

// TestPanic: a fault of Ringo's ends the keyboard, and nothing else.
func TestPanic(t *testing.T) {
	k := &Keyboard{pipe: broken{}}
	require.ErrorContains(t, k.Serve(nil), "its driver failed inside Ringo: a bug")
}

// TestNoKeyboard: other devices are not touched.
func TestNoKeyboard(t *testing.T) {
	f := &fake{}
	mouse, deaf := keyboard(), keyboard()
	mouse.Protocol, deaf.Endpoints = 2, nil
	_, err := Open(&usb.Device{Link: f, Interfaces: []usb.Interface{mouse, deaf}})
	require.ErrorIs(t, err, ErrNone)
	require.Empty(t, f.requests)
}

// FuzzReports: whatever a keyboard sends, its board lives and types no more than it has keys.
func FuzzReports(f *testing.F) {
	f.Add([]byte{0, 0, 4, 0, 0, 0, 0, 0, 2, 0, 0x52, 1, 1, 1, 1, 1})
	f.Fuzz(func(t *testing.T, all []byte) {
		var b board
		for len(all) > 0 {
			n := min(len(all), reportLength+int(all[0]>>7))
			if typed := b.take(all[:n]); len(typed) > reportLength-firstKey {
				t.Fatalf("%q of one report", typed)
			}
			all = all[n:]
		}
	})
}
