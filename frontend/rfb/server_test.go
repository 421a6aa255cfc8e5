package rfb

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"runtime"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// desk is a Screen that a test draws on, and an Input that records.
type desk struct {
	mu            sync.Mutex
	drawn, polled Picture
	polls         int
	events        []string
}

func newDesk(width, height int) *desk {
	d := new(desk)
	d.drawn.Resize(width, height)
	return d
}

func (d *desk) do(f func()) {
	d.mu.Lock()
	defer d.mu.Unlock()
	f()
}

func (d *desk) Poll() Frame {
	d.do(func() {
		d.polls++
		clear(d.polled.changed)
		d.polled.take(&d.drawn)
	})
	return &d.polled
}

func (d *desk) Key(code uint16, down bool) {
	d.do(func() { d.events = append(d.events, fmt.Sprintf("%c%X", "-+"[flag(down)], code)) })
}

func (d *desk) Pointer(x, y, width, height int, buttons uint8, wheel int) {
	d.do(func() { d.events = append(d.events, fmt.Sprint("(", x, y, width, height, buttons, wheel, ")")) })
}

// input is what has come since the last call.
func (d *desk) input() (all string) {
	synctest.Wait()
	d.do(func() { all, d.events = strings.Join(d.events, " "), nil })
	return all
}

// serve runs a server for c, whose result comes by the channel.
func serve(t *testing.T, c Config, authenticate func(*Attempt) bool) (net.Conn, <-chan error) {
	near, far := net.Pipe()
	result := make(chan error, 1)
	go func() {
		defer far.Close()
		err := Accept(far, authenticate)
		if err == nil {
			err = Serve(far, c)
		}
		result <- err
	}()
	t.Cleanup(func() { _ = near.Close() })
	return near, result
}

// wire is a viewer that sends and expects bytes in hexadecimal, as RFC 6143 has them.
type wire struct {
	net.Conn
	t      *testing.T
	result <-chan error
}

func unhex(t testing.TB, s string) []byte {
	p, err := hex.DecodeString(strings.ReplaceAll(s, " ", ""))
	require.NoError(t, err)
	return p
}

func text(s string) string { return hex.EncodeToString([]byte(s)) }

func (w wire) send(s string) {
	w.t.Helper()
	_, err := w.Write(unhex(w.t, s))
	require.NoError(w.t, err)
}

func (w wire) read(n int) []byte {
	w.t.Helper()
	p := make([]byte, n)
	_, err := io.ReadFull(w, p)
	require.NoError(w.t, err)
	return p
}

func (w wire) expect(s string) {
	w.t.Helper()
	want := unhex(w.t, s)
	require.Equal(w.t, want, w.read(len(want)))
}

func (w wire) expectNothing() {
	w.t.Helper()
	require.NoError(w.t, w.SetReadDeadline(time.Now().Add(time.Minute)))
	_, err := w.Read(make([]byte, 1))
	require.ErrorContains(w.t, err, "timeout")
	require.NoError(w.t, w.SetReadDeadline(time.Time{}))
}

func connect(t *testing.T, d *desk) wire {
	conn, result := serve(t, Config{Name: "vm", Screen: d, Input: d}, nil)
	w := wire{conn, t, result}
	w.expect(text("RFB 003.008\n"))
	w.send(text("RFB 003.008\n"))
	w.expect("01 01")
	w.send("01")
	w.expect("00000000")
	w.send("00")
	w.expect(fmt.Sprintf("%04X %04X 20 18 00 01 00FF 00FF 00FF 10 08 00 000000 00000002", d.drawn.width, d.drawn.height) + text("vm"))
	return w
}

const askAll, askChanges = "03 00 0000 0000 FFFF FFFF", "03 01 0000 0000 FFFF FFFF"

// scribble draws rectangles with few and with many colours, in runs of any length.
func scribble(r *rand.Rand, p *Picture) {
	for range 1 + r.IntN(4) {
		x := r.IntN(p.width)
		y := r.IntN(p.height)
		colours := 1 + r.Uint32N(1<<r.IntN(10))
		run := 1 << r.IntN(9)
		width, colour := 1+r.IntN(p.width-x), uint32(0)
		for i := range width * (1 + r.IntN(p.height-y)) {
			if r.IntN(run) == 0 {
				colour = r.Uint32N(colours) * 0x010307
			}
			p.Set(x+i%width, y+i/width, colour)
		}
	}
	p.Set(0, 0, r.Uint32())
}

// TestRelay has a viewer see random pictures by way of a Relay, whose connection changes.
func TestRelay(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, d := rand.New(rand.NewPCG(1, 2)), newDesk(200, 100)
		open := func(c Config) (net.Conn, *Client) {
			conn, _ := serve(t, c, nil)
			client, err := NewClient(conn)
			require.NoError(t, err)
			return conn, client
		}
		conn, upstream := open(Config{Screen: d, Input: d})
		relay := NewRelay(upstream)
		go relay.Follow(upstream)
		_, viewer := open(Config{Screen: relay, Input: relay})
		for i := range 100 {
			if i%30 == 29 {
				require.NoError(t, conn.Close())
				synctest.Wait()
				conn, upstream = open(Config{Screen: d, Input: d})
				go relay.Follow(upstream)
			}
			d.do(func() {
				if i%20 == 19 {
					d.drawn.Resize(100+r.IntN(200), 50+r.IntN(100))
				}
				scribble(r, &d.drawn)
			})
			time.Sleep(time.Second)
			require.NoError(t, viewer.Update(false))
			require.True(t, bytes.Equal(d.drawn.pixels, viewer.Picture.pixels), "picture %d", i)
		}
		require.NoError(t, viewer.Key(0xE048, true))
		require.NoError(t, viewer.Key(pause, true))
		require.NoError(t, viewer.Keysym('!', true))
		require.NoError(t, viewer.Pointer(1, 2, ButtonRight, -1))
		size := fmt.Sprint(d.drawn.Size())
		require.Equal(t, "+E048 +E11D +2A +2 -2A (1 2 "+size+" 2 -1)"+strings.Repeat(" (1 2 "+size+" 2 0)", 2), d.input())
	})
}

func TestInput(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := newDesk(100, 50)
		w := connect(t, d)
		down, up := "04 01 0000 0000", "04 00 0000 0000"
		for _, c := range [][3]string{
			{"a letter", down + "0061" + up + "0061", "+1E -1E"},
			{"Shift is added", down + "0041" + up + "0061", "+2A +1E -2A -1E"},
			{"Shift is held", down + "FFE2" + down + "003F" + up + "003F", "+36 +35 -35"},
			{"Shift is taken away", down + "002F" + up + "002F", "-36 +35 +36 -35"},
			{"but not in a shortcut", down + "FFE3" + down + "0074" + up + "0074" + up + "FFE3" + up + "FFE2", "+1D +14 -14 -1D -36"},
			{"no such key", down + "00E4" + down + "0161" + down + "FFE5" + up + "0062", ""},
			{"a scan code counts", "FF 00 0001 0000007A 00000015 FF 00 0000 0000007A 00000015", "+15 -15"},
			{"unless it is none", "FF 00 0001 0000FFFF 00000000 FF 00 0001 00000000 FFFFFFFF", "+E053"},
			{"repeats", "FF 00 0001 00000000 000000C8 FF 00 0001 00000000 000000C8", "+E048 +E048"},
			{"the clipboard is dropped", "06 000000 00000002 0404", ""},
			{"wheel", "05 08 0001 0002 05 08 0001 0003 05 10 0001 0003", "(1 2 100 50 0 1) (1 3 100 50 0 0) (1 3 100 50 0 -1)"},
			{"buttons, outside", "05 03 FFFF FFFF", "(99 49 100 50 5 0)"},
		} {
			w.send(c[1])
			require.Equal(t, c[2], d.input(), c[0])
		}
		w.send(askAll) // the viewer does not read, and the server waits
		synctest.Wait()
		w.send(down + "0020")
		require.Equal(t, "+39", d.input())
		require.NoError(t, w.Close())
		<-w.result
		require.Equal(t, "(99 49 100 50 0 0) -39 -E048 -E053", d.input(), "all is released")
	})
}

func TestBadMessages(t *testing.T) {
	for _, message := range []string{
		"07", "FF 01 0000 00000000 00000000", "06 000000 FFFFFFFF",
		"00 000000 18 18 00 01 00FF 00FF 00FF 10 08 00 000000", "00 000000 10 10 00 01 00FF 00FF 00FF 10 08 00 000000",
	} {
		synctest.Test(t, func(t *testing.T) {
			w := connect(t, newDesk(1, 1))
			w.send(message)
			require.ErrorIs(t, <-w.result, ErrProtocol, message)
		})
	}
}

func TestPassword(t *testing.T) {
	// By openssl enc -des-ecb, with the bits of each byte of the key reversed.
	a := Attempt{challenge: [16]byte([]byte("0123456789abcdef")), response: [16]byte(unhex(t, "5645abeb5f1e6475e8feb11beb66ea19"))}
	require.True(t, a.Knows("password"))
	require.False(t, a.Knows("passworf"))

	for _, c := range []struct {
		version, offer, choice, result string
		right                          bool
	}{
		{"003.008", "01 02", "02", "00000000", true}, {"003.007", "01 02", "02", "00000000", true}, {"003.003", "00000002", "", "00000000", true},
		{"003.008", "01 02", "02", "00000001 0000000E" + text("wrong password"), false}, {"003.889", "00000002", "", "00000001", false},
	} {
		conn, result := serve(t, Config{Screen: newDesk(3, 4)}, func(a *Attempt) bool { return a.response == a.challenge })
		w := wire{conn, t, result}
		w.read(12)
		w.send(text("RFB " + c.version + "\n"))
		w.expect(c.offer)
		if c.choice != "" {
			w.send(c.choice)
		}
		response := w.read(16)
		response[0] += flag(!c.right)
		w.send(hex.EncodeToString(response))
		w.expect(c.result)
		if !c.right {
			require.ErrorIs(t, <-result, ErrPassword)
			continue
		}
		w.send("01")
		w.expect("0003 0004")
	}

	conn, result := serve(t, Config{}, func(*Attempt) bool { return true })
	w := wire{conn, t, result}
	w.read(12)
	w.send(text(version))
	w.read(2)
	w.send("01") // no password, which was not offered
	w.expect("00000001")
	require.NoError(t, w.Close())
	require.ErrorIs(t, <-result, ErrProtocol)
}

// noise is a Frame of the largest width that cannot be compressed.
type noise struct{ *rand.ChaCha8 }

func (noise) Size() (int, int)            { return MaxWidth, 2 * tileHeight }
func (noise) Changed(int) bool            { return true }
func (n noise) Read(dst []byte, _, _ int) { _, _ = n.ChaCha8.Read(dst) }

func TestServerMemory(t *testing.T) {
	heap := func() uint64 {
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := heap()
	u, f := newUpdater(io.Discard), noise{rand.NewChaCha8([32]byte{})}
	require.NoError(t, u.serverInit(f, ""))
	format := nativeFormat
	format.depth = 32
	_, err := u.update(f, request{format: format, zrle: true})
	require.NoError(t, err)
	const rectangles = 128 << 10 // of the tallest screen
	require.LessOrEqual(t, heap()+rectangles, before+ServerMemory)
	runtime.KeepAlive(u)
}

// FuzzViewer gives a server any messages. It must end, with all keys released.
func FuzzViewer(f *testing.F) {
	f.Add(unhex(f, "02 00 0002 00000010 FFFFFF21"+askAll+"04 01 0000 00000041 05 01 0001 0001 FF 00 0001 00000000 000000C8"))
	f.Add(unhex(f, "00 000000 10 10 01 00 001F 003F 001F 0B 05 00 000000"+askChanges+"06 000000 00000001 41"))
	f.Fuzz(func(t *testing.T, messages []byte) {
		synctest.Test(t, func(t *testing.T) {
			d := newDesk(70, 40)
			w := connect(t, d)
			go io.Copy(io.Discard, w)
			_, _ = w.Write(messages)
			time.Sleep(time.Second)
			require.NoError(t, w.Close())
			require.NotErrorIs(t, <-w.result, ErrPanic)
			held := map[string]bool{}
			for _, e := range d.events {
				held[e[1:]] = e[0] == '+'
			}
			for key, down := range held {
				require.False(t, down, key)
			}
		})
	})
}
