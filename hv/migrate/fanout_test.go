package migrate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"math/rand/v2"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/memory"
)

const largeChunk, largeChunks = 128 << 10, 24

// large is a guest that rewrites all of its memory between two rounds.
type large struct {
	guest
	ram   [largeChunks * largeChunk]byte
	pause time.Duration // in the middle of the first round, as for a slow disk
}

func (g *large) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	g.rounds++
	buffer, random := make([]byte, largeChunk), rand.NewChaCha8([32]byte{byte(g.rounds)})
	for at := 0; at < len(g.ram); at += largeChunk {
		var err error
		_, _ = random.Read(buffer)
		if (at/largeChunk+g.rounds)%5 == 0 {
			clear(buffer)
			err = to.ZeroMemory(memory.GPA(at), largeChunk)
		} else {
			err = to.Memory(memory.GPA(at), buffer)
		}
		copy(g.ram[at:], buffer)
		if err != nil {
			return 0, err
		}
		time.Sleep(g.pause)
		g.pause = 0
	}
	time.Sleep(time.Second) // the memory has arrived
	return uint64(len(g.ram)), errors.Join(to.Disk(1, 2, []byte("d")), to.ZeroDisk(1, 2, 3))
}

func (*large) Addresses() []byte { return []byte("addresses") }

func (*large) Connections() iter.Seq[[]byte] { return slices.Values([][]byte{[]byte("connections")}) }

var errNoRoom = errors.New("no room")

// largeCopy is what arrives of it.
type largeCopy struct {
	*copied
	ram  [largeChunks * largeChunk]byte
	late bool // something came after the state, or after Cancel

	network []string // the messages of NetworkSink

	zeroing time.Duration // of a disk's range
	failAt  memory.GPA    // unless it is 0
}

func (c *largeCopy) Memory(at memory.GPA, p []byte) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.late = c.late || c.state != nil || c.canceled
	if at == c.failAt && at != 0 {
		return errNoRoom
	}
	copy(c.ram[at:], p)
	return nil
}

func (c *largeCopy) ZeroDisk(i int, at, n uint64) error {
	time.Sleep(c.zeroing)
	return c.copied.ZeroDisk(i, at, n)
}

func (c *largeCopy) ZeroMemory(at memory.GPA, n uint64) error { return c.Memory(at, make([]byte, n)) }

func (c *largeCopy) ExpectAddresses(p []byte) error { return c.ExpectConnections(p) }

func (c *largeCopy) ExpectConnections(p []byte) error {
	c.network = append(c.network, string(p))
	return nil
}

type largePlace struct {
	*place
	to *largeCopy
}

func (p largePlace) Prepare(*Hello, NextPart) (Incoming, error) { return p.to, nil }

// slow is a connection that takes its time for each write, and like a node's ends when it is idle.
type slow struct {
	net.Conn
	delay   time.Duration
	written *atomic.Int64
	idle    time.Duration
}

func (s slow) Write(p []byte) (int, error) {
	time.Sleep(s.delay)
	s.written.Add(int64(len(p)))
	_ = s.SetDeadline(time.Now().Add(s.idle))
	return s.Conn.Write(p)
}

func (s slow) Read(p []byte) (int, error) {
	_ = s.SetDeadline(time.Now().Add(s.idle))
	return s.Conn.Read(p)
}

// fanRig migrates a large guest over four connections, of which the second is the slowest.
type fanRig struct {
	from     large
	to       largeCopy
	breaks   [4]int // each connection after so many bytes, unless it is 0
	dialable int
	written  [4]atomic.Int64
	served   [4]error
}

func (r *fanRig) migrate(t *testing.T) error {
	r.from.runs, r.to.copied = true, &copied{}
	target := &Destination{Host: largePlace{&place{vm: r.to.copied}, &r.to}}
	var serving sync.WaitGroup
	defer serving.Wait()
	dialed := 0
	dial := func(context.Context) (io.ReadWriteCloser, error) {
		i := dialed
		dialed++
		if i == r.dialable {
			return nil, errors.New("no more connections")
		}
		a, b := pair(r.breaks[i] - 1)
		serving.Go(func() {
			r.served[i] = target.Serve(slow{b, 0, new(atomic.Int64), 15 * time.Second})
			_ = b.Close()
		})
		return slow{a, [...]time.Duration{1, 20, 1, 2}[i] * time.Millisecond, &r.written[i], 30 * time.Second}, nil
	}
	c, _ := dial(t.Context())
	defer c.Close()
	return Send(t.Context(), c, Hello{ID: "one"}, &r.from, Options{
		Downtime: time.Hour, Connections: 4, Dial: dial,
	})
}

func TestSeveralConnections(t *testing.T) {
	for _, dialable := range []int{1, 2, 4} {
		synctest.Test(t, func(t *testing.T) {
			r := &fanRig{dialable: dialable}
			r.from.pause = time.Minute
			require.NoError(t, r.migrate(t))
			require.True(t, bytes.Equal(r.from.ram[:], r.to.ram[:]))
			require.True(t, r.to.runs && !r.to.late)
			require.Equal(t, []string{"connections", "addresses"}, r.to.network)
			for i := range dialable {
				require.Greater(t, r.written[i].Load(), int64(2*largeChunk), "connection %d", i)
			}
			require.Greater(t, r.written[0].Load(), 2*r.written[1].Load(), "a slow connection gets less")
		})
	}
}

// TestOneOfSeveralConnectionsBreaks: the VM stays where it is, or arrives whole.
func TestOneOfSeveralConnectionsBreaks(t *testing.T) {
	failed := 0
	for i := range 4 {
		for after := 20; after < 8<<20; after += after + 1000 {
			synctest.Test(t, func(t *testing.T) {
				r := &fanRig{dialable: 4}
				r.breaks[i] = after
				err := r.migrate(t)
				require.NotErrorIs(t, err, ErrInDoubt)
				require.Equal(t, err == nil, r.to.runs, "connection %d after %d bytes: %v", i, after, err)
				require.False(t, r.to.late)
				if err != nil {
					failed++
				} else {
					require.True(t, bytes.Equal(r.from.ram[:], r.to.ram[:]))
				}
			})
		}
	}
	require.Greater(t, failed, 20)
}

// TestSlowEndOfARound: connections that are done do not time out while another one writes to a slow disk.
func TestSlowEndOfARound(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := &fanRig{dialable: 4}
		r.to.zeroing = 20 * time.Second
		require.NoError(t, r.migrate(t))
		require.True(t, bytes.Equal(r.from.ram[:], r.to.ram[:]))
	})
}

// TestCauseOnAFurtherConnection: the destination reports why it has failed, not that the source has then hung up.
func TestCauseOnAFurtherConnection(t *testing.T) {
	for chunk := 1; chunk < 8; chunk++ {
		synctest.Test(t, func(t *testing.T) {
			r := &fanRig{dialable: 4}
			r.to.failAt = memory.GPA(chunk * largeChunk)
			require.Error(t, r.migrate(t))
			require.ErrorIs(t, r.served[0], errNoRoom, "chunk %d", chunk)
		})
	}
}

// A connection that has left at a barrier sends no further one.
func TestBarrierAfterTheEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		in, target := newFanIn(&copied{}, false), &Destination{}
		defer target.offer("one", in)()
		a, b := net.Pipe()
		go func() { _ = target.serveJoin(newStream(b), question{ID: "one", Connection: 1}) }()
		source := newStream(a)
		_, err := source.expectOK()
		require.NoError(t, err)
		require.NoError(t, source.sendNow(kindBarrier, []byte{2}))
		in.end() // as when a heartbeat has failed
		synctest.Wait()
		// Either wait may take the one barrier that has come.
		require.ErrorIs(t, errors.Join(in.await([]byte{2}), in.await([]byte{2})), errEnded)
	})
}
