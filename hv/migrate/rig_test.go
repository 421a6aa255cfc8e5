package migrate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/memory"
)

// guest is a VM with 4 pages on one side. It writes each time that it is copied.
type guest struct {
	NoNetwork
	mu     sync.Mutex
	pages  [4][]byte
	runs   bool
	rounds int
	busy   bool // it never becomes quiet
	speed  uint32
	hectic bool // it becomes quiet when it is slow
	wrong  error
}

func (g *guest) CopyContext(ctx context.Context, to hv.Content) (uint64, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.rounds++
	if (g.busy || g.hectic) && g.runs {
		time.Sleep(20 * time.Millisecond)
	}
	for i := range g.pages {
		if g.runs {
			g.pages[i] = []byte{byte(i), byte(g.rounds)}
		}
		if err := to.Memory(memory.GPA(i), g.pages[i]); err != nil {
			return 0, err
		}
	}
	return 8, errors.Join(to.ZeroMemory(9, 1), to.Disk(1, 2, []byte("d")), to.ZeroDisk(1, 2, 3))
}

func (g *guest) Size() uint64 { return 100 }
func (g *guest) Freeze(context.Context) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.runs = false
	return g.wrong
}
func (g *guest) Throttle(percent uint32) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.speed = percent
	if percent < 20 {
		g.hectic = false
	}
	return nil
}
func (g *guest) Ran() bool              { return true }
func (g *guest) State() ([]byte, error) { return []byte("state"), nil }

// copied is the VM on the other side.
type copied struct {
	guest
	state    []byte
	canceled bool
}

func (c *copied) Memory(at memory.GPA, p []byte) error {
	c.pages[at] = bytes.Clone(p)
	return nil
}
func (c *copied) ZeroMemory(memory.GPA, uint64) error { return nil }
func (c *copied) Disk(i int, at uint64, p []byte) error {
	if i != 1 || at != 2 || string(p) != "d" {
		return errors.New("another disk")
	}
	return nil
}
func (c *copied) ZeroDisk(i int, at, n uint64) error {
	if i != 1 || at != 2 || n != 3 {
		return errors.New("another disk")
	}
	return nil
}
func (c *copied) State(p []byte) error {
	c.state = bytes.Clone(p)
	return nil
}
func (c *copied) Activate(run bool) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.wrong == nil {
		c.runs = run
	}
	return c.wrong
}
func (c *copied) Cancel() error {
	c.canceled = true
	return nil
}

// place is a node that takes one VM.
type place struct {
	vm        *copied
	obstacles []string
	ended     []bool
	forgot    []string
	stateless bool
}

func (p *place) Follow(*Hello, Incoming, io.ReadWriteCloser) bool { return false }
func (p *place) Rejoin(string) (func(io.ReadWriteCloser), error)  { return nil, errors.ErrUnsupported }

func (p *place) Name() string { return "here" }
func (p *place) Forget(id string) error {
	p.forgot = append(p.forgot, id)
	return nil
}
func (p *place) Stateless() bool                            { return p.stateless }
func (p *place) Hold(*Hello, bool)                          {}
func (p *place) Decided(*Hello) bool                        { return false }
func (p *place) Obstacles(*Hello) []string                  { return p.obstacles }
func (p *place) Prepare(*Hello, NextPart) (Incoming, error) { return p.vm, nil }
func (p *place) Ended(_ *Hello, runs bool)                  { p.ended = append(p.ended, runs) }

// cut is a connection that breaks after so many bytes in either direction.
type cut struct {
	net.Conn
	mu   *sync.Mutex
	left *int
}

func (c cut) use(n int) (int, bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if *c.left < 0 {
		return n, true
	}
	if n >= *c.left {
		n = *c.left
		*c.left = 0
		return n, false
	}
	*c.left -= n
	return n, true
}

func (c cut) Write(p []byte) (int, error) {
	n, on := c.use(len(p))
	n, err := c.Conn.Write(p[:n])
	if !on {
		_ = c.Close()
		return n, io.ErrClosedPipe
	}
	return n, err
}

// pair is a line that breaks after so many bytes; -1 is never.
func pair(after int) (a, b net.Conn) {
	x, y := net.Pipe()
	mu, left := new(sync.Mutex), &after
	return cut{x, mu, left}, cut{y, mu, left}
}

// move runs both sides until both have ended.
func move(ctx context.Context, target *Destination, from *guest, after int, o Options) (err, there error) {
	return moveFrom(ctx, target, from, after, o)
}

func moveFrom(ctx context.Context, target *Destination, from Outgoing, after int, o Options) (err, there error) {
	a, b := pair(after)
	done := make(chan error)
	go func() {
		err := target.Serve(b)
		_ = b.Close()
		done <- err
	}()
	err = Send(ctx, a, Hello{ID: "one", VM: "web"}, from, o)
	_ = a.Close()
	return err, <-done
}

// ask clears up what became of a move, as a source does.
func ask(t *testing.T, target *Destination) bool {
	a, b := pair(-1)
	go func() { _ = target.Serve(b) }()
	runs, err := Ask(a, "one", Target{Name: "here"})
	require.NoError(t, err)
	return runs
}

func (g *guest) StartPostCopy() *hv.Remainder { panic("this guest has no post-copy") }

func (c *copied) MayWait() bool { return false }
func (c *copied) StartPostCopy([]memory.Range) (*hv.Missing, error) {
	return nil, errors.New("this guest has no post-copy")
}
