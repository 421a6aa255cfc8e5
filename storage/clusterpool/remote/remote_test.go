package remote

import (
	"bufio"
	"bytes"
	"context"
	"io"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/ram"
)

type exported struct{ block.Disk }

func (e exported) Open(context.Context) (block.Disk, error) { return e.Disk, nil }
func (exported) Done() <-chan struct{}                      { return nil }

func serve(d block.Disk) net.Conn {
	ours, theirs := net.Pipe()
	go Serve(context.Background(), theirs, func(Hello) (Export, error) { return exported{d}, nil }, nil)
	return ours
}

func connect(t require.TestingT, d block.Disk) *Client {
	c, err := Open(context.Background(), serve(d), Hello{}, func() {})
	require.NoError(t, err)
	return c
}

// gone gives a closed client the error of a closed disk.
type gone struct{ *Client }

func (g gone) Submit(queue int, batch []*block.Request) {
	if g.Err() == nil {
		g.Client.Submit(queue, batch)
		return
	}
	for _, r := range batch {
		r.Finish(block.ErrGone, false)
	}
}

func TestClientIsADisk(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		return disktest.Subject{Disk: gone{connect(t, ram.NewBytes(make([]byte, 64<<10), false))}, Content: make([]byte, 64<<10)}
	})
}

// slow answers each request after a time, and notes the most that it has had at once.
type slow struct {
	block.Disk
	delay time.Duration

	mu                  sync.Mutex
	bytes, parts        uint64
	mostBytes, mostPart uint64
}

func (s *slow) Submit(queue int, batch []*block.Request) {
	for _, r := range batch {
		s.mu.Lock()
		s.bytes, s.parts = s.bytes+r.Length, s.parts+1
		s.mostBytes, s.mostPart = max(s.mostBytes, s.bytes), max(s.mostPart, s.parts)
		s.mu.Unlock()
		time.AfterFunc(s.delay, func() {
			s.mu.Lock()
			s.bytes, s.parts = s.bytes-r.Length, s.parts-1
			s.mu.Unlock()
			s.Disk.Submit(queue, []*block.Request{r})
		})
	}
}

func TestWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		d := &slow{Disk: ram.NewBytes(make([]byte, 16<<20), false), delay: 10 * time.Second}
		c := connect(t, d)
		data := make([]byte, 16<<20)
		for i := range data {
			data[i] = byte(i / 509)
		}
		require.NoError(t, block.WriteAt(c, data, 0), "a slow disk is not a silent peer")
		var all sync.WaitGroup
		for i := range 2 * maxParts {
			all.Go(func() {
				sector := make([]byte, 512)
				require.NoError(t, block.ReadAt(c, sector, uint64(i)<<15))
				require.Equal(t, data[i<<15:][:512], sector)
			})
		}
		all.Wait()
		require.EqualValues(t, maxWindow, d.mostBytes)
		require.EqualValues(t, maxParts, d.mostPart)

		time.AfterFunc(time.Second, c.Disconnect)
		require.ErrorIs(t, block.WriteAt(c, data[:512], 0), block.ErrUnanswered)
		require.ErrorIs(t, block.WriteAt(c, data[:512], 0), block.ErrNotSent)
		time.Sleep(time.Minute)
	})
}

// ending is an export that can be ended.
type ending struct {
	exported
	done chan struct{}
}

func (e ending) Done() <-chan struct{} { return e.done }

func TestEndOfExportClosesConnectionThatIsNotRead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		e := ending{exported{ram.NewBytes(make([]byte, 512), false)}, make(chan struct{})}
		ours, theirs := net.Pipe()
		began := time.Now()
		go func() {
			_ = writeGreeting(ours, Hello{})
			_ = readGreeting(ours, new(welcome))
			_, _ = ours.Write(frames(frame{op: block.Read, length: 512}))
			time.Sleep(time.Second)
			close(e.done)
		}()
		require.Error(t, Serve(t.Context(), theirs, func(Hello) (Export, error) { return e, nil }, nil))
		require.Equal(t, time.Second, time.Since(began))
	})
}

// completions passes finished requests on.
type completions chan *block.Request

func (c completions) Complete(r *block.Request, _ bool) { c <- r }

func TestRequestsDoNotAllocate(t *testing.T) {
	if disktest.Race {
		t.Skip("the race detector allocates")
	}
	c, done := connect(t, ram.NewBytes(make([]byte, 4096), false)), make(completions, 1)
	defer c.Close()
	for _, op := range []block.Op{block.Read, block.Write} {
		batch := []*block.Request{{Op: op, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: done}}
		require.Zero(t, testing.AllocsPerRun(1000, func() {
			c.Submit(0, batch)
			<-done
		}))
		require.NoError(t, batch[0].Err)
	}
}

func frames(all ...frame) []byte {
	var b bytes.Buffer
	w := bufio.NewWriter(&b)
	for _, f := range all {
		_ = f.write(w)
	}
	_ = w.Flush()
	return b.Bytes()
}

func addFrames(f *testing.F) {
	f.Add(frames(frame{op: ping, offset: 1 << 20}, frame{op: block.Flush}, frame{op: block.Discard, offset: 1 << 63, length: 1 << 63}))
	f.Add(append(frames(frame{op: block.Read, tag: maxParts - 1, length: 512}), make([]byte, 512)...))
	f.Add(append(frames(frame{op: block.Write, length: 512}), make([]byte, 512)...))
	f.Add(frames(frame{op: block.Read, tag: maxParts - 1, status: 5}, frame{op: block.Read, length: 1 << 40}))
	f.Add(bytes.Repeat(frames(frame{op: block.Read, length: maxPart}), 2*maxParts))
}

// FuzzServer requires that a server ends, whatever a client sends that never reads.
func FuzzServer(f *testing.F) {
	addFrames(f)
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			conn := serve(ram.NewBytes(make([]byte, maxPart), false))
			require.NoError(t, writeGreeting(conn, Hello{}))
			require.NoError(t, readGreeting(conn, new(welcome)))
			_, _ = conn.Write(input)
			time.Sleep(2 * clientSilence)
		})
	})
}

// FuzzClient requires that a request ends, whatever the server answers.
func FuzzClient(f *testing.F) {
	addFrames(f)
	f.Fuzz(func(t *testing.T, input []byte) {
		synctest.Test(t, func(t *testing.T) {
			ours, theirs := net.Pipe()
			go io.Copy(io.Discard, theirs)
			go func() {
				_ = writeGreeting(theirs, welcome{Size: 1 << 20, Sector: 512})
				time.Sleep(time.Millisecond)
				_, _ = theirs.Write(input)
			}()
			c, err := Open(t.Context(), ours, Hello{}, func() {})
			require.NoError(t, err)
			_ = block.ReadAt(c, make([]byte, 512), 0)
			time.Sleep(2 * Silence)
			require.Error(t, c.Err())
		})
	})
}
