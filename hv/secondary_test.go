package hv_test

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/ft"
	"ringo/hv/migrate"
	"ringo/machine"
	"ringo/memory"
	"ringo/memory/budget"
)

// ftPair is a primary and a secondary on a pipe.
type ftPair struct {
	receiver
	net.Conn
	t              *testing.T
	from           hv.IdleVM
	sender         *ft.Sender
	follower       *ft.Receiver
	heap           *budget.Account
	options        ft.Options
	sent, received chan error
	left           atomic.Int64 // bytes until the link goes silent
	delay          atomic.Int64 // of each KiB
}

func (p *ftPair) Write(b []byte) (int, error) {
	for rest := b; len(rest) > 0 && p.left.Add(-1024) > 0; rest = rest[min(len(rest), 1024):] {
		time.Sleep(time.Duration(p.delay.Load()))
		if _, err := p.Conn.Write(rest[:min(len(rest), 1024)]); err != nil {
			return 0, err
		}
	}
	return len(b), nil
}

func (*ftPair) Rejoin(string) (func(io.ReadWriteCloser), error) { return nil, io.EOF }

func (p *ftPair) Follow(_ *migrate.Hello, vm migrate.Incoming, conn io.ReadWriteCloser) bool {
	p.follower = ft.NewReceiver(vm.(unconnected), p.options)
	p.received <- p.follower.Run(p.t.Context(), conn)
	return true
}

func inFTPair(t *testing.T, size uint64, test func(*testing.T, *ftPair), changes ...func(*hv.Config)) {
	inFTPairThatReserves(t, size, 0, test, changes...)
}

func inFTPairThatReserves(t *testing.T, size, reserved uint64, test func(*testing.T, *ftPair), changes ...func(*hv.Config)) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		p := &ftPair{t: t, Conn: near, from: hv.NewIdleVM(t, size, false, changes...), heap: budget.Fixed(128 << 20)}
		p.vm, p.sent, p.received = hv.NewIdleVM(t, size, false, changes...), make(chan error, 1), make(chan error, 1)
		p.options = ft.Options{Heap: p.heap, Reserved: reserved}
		p.left.Store(1 << 60)
		require.NoError(t, p.from.Start())
		go (&migrate.Destination{Host: p}).Serve(far)
		primary, err := p.from.Protect()
		require.NoError(t, err)
		require.NoError(t, migrate.Seed(t.Context(), near, migrate.Hello{}, primary, migrate.Options{}))
		p.sender = ft.NewSender(primary, p.options)
		go func() { p.sent <- p.sender.Run(t.Context(), p) }()
		<-p.sender.Protected()
		time.Sleep(time.Millisecond)
		test(t, p)
		time.Sleep(time.Minute)
		require.Zero(t, p.heap.Used())
	})
}

func (p *ftPair) fill(at, n int, value byte) {
	require.NoError(p.t, p.from.Space().WriteAt(bytes.Repeat([]byte{value}, n), memory.GPA(dataStart+at)))
}

func (p *ftPair) memoryOf(vm hv.IdleVM) []byte {
	all := make([]byte, vm.Config().Memory-dataStart)
	require.NoError(p.t, vm.Space().ReadAt(all, dataStart))
	return all
}

// The guest writes more than the cache holds: hot pages, parts of pages, and zeros.
func TestSecondaryHasThePrimarysMemory(t *testing.T) {
	const size = 48 << 20
	inFTPair(t, size, func(t *testing.T, p *ftPair) {
		random := rand.New(rand.NewPCG(1, 2))
		for round := range 60 {
			p.fill(round%44<<20, 1<<20, byte(round%9))
			for range 20 {
				p.fill(random.IntN(8*page), random.IntN(600), byte(random.IntN(3)))
				p.fill(random.IntN(44<<20), random.IntN(2*page), byte(random.IntN(3)))
			}
			time.Sleep(200 * time.Millisecond)
		}
		require.NoError(t, p.sender.Switchover(t.Context()))
		require.ErrorIs(t, <-p.received, ft.ErrSwitchover)
		require.True(t, bytes.Equal(p.memoryOf(p.from), p.memoryOf(p.vm)))
		running, err := p.follower.Load()
		require.NoError(t, err)
		require.True(t, running)
	})
}

func TestPartialCheckpointIsNotApplied(t *testing.T) {
	inFTPair(t, 8<<20, func(t *testing.T, p *ftPair) {
		p.fill(0, 1<<20, 1)
		time.Sleep(time.Second)
		before := p.sender.Stats().Bytes
		p.fill(0, 1<<20, 1)
		p.fill(100, 1, 3)
		time.Sleep(time.Second)
		require.Less(t, p.sender.Stats().Bytes-before, uint64(page), "only differences are sent")
		want, cut := p.memoryOf(p.from), time.Now()
		p.left.Store(512 << 10)
		p.fill(0, 1<<20, 2)
		require.ErrorIs(t, <-p.received, ft.ErrSilent)
		require.Less(t, time.Since(cut), time.Second/2)
		require.True(t, p.follower.Ready())
		require.True(t, bytes.Equal(want, p.memoryOf(p.vm)))
	})
}

func TestCacheYieldsToACheckpoint(t *testing.T) {
	inFTPair(t, 8<<20, func(t *testing.T, p *ftPair) {
		p.heap.SetLimit(3 << 20)
		for i := range 12 {
			p.fill(i%6<<20, 1<<20, byte(i+1))
			time.Sleep(200 * time.Millisecond)
		}
		require.NoError(t, p.sender.Switchover(t.Context()))
		require.ErrorIs(t, <-p.received, ft.ErrSwitchover)
		require.True(t, bytes.Equal(p.memoryOf(p.from), p.memoryOf(p.vm)))
	})
}

func TestReservedBuffersSufficeOnANodeWithoutMemory(t *testing.T) {
	const size = 8 << 20
	inFTPairThatReserves(t, size, ft.BufferMemory(size), func(t *testing.T, p *ftPair) {
		p.heap.SetLimit(0)
		for i := range 3 {
			p.fill(0, size-dataStart, byte(i+1))
			time.Sleep(3 * time.Second)
		}
		require.NoError(t, p.sender.Switchover(t.Context()))
		require.ErrorIs(t, <-p.received, ft.ErrSwitchover)
		require.True(t, bytes.Equal(p.memoryOf(p.from), p.memoryOf(p.vm)))
	})
}

func TestSecondaryThatCannotKeepUp(t *testing.T) {
	inFTPair(t, 8<<20, func(t *testing.T, p *ftPair) {
		p.delay.Store(int64(10 * time.Millisecond))
		p.fill(0, 1<<20, 1)
		require.ErrorIs(t, <-p.sent, ft.ErrTooSlow)
	})
	inFTPair(t, 8<<20, func(t *testing.T, p *ftPair) {
		p.heap.SetLimit(3 << 20)
		p.fill(0, 2<<20, 1)
		require.ErrorIs(t, <-p.received, budget.ErrExceeded)
	})
}

// A reset sends the ROM again, in which SeaBIOS has pages of zeros.
func TestSecondaryFollowsAReset(t *testing.T) {
	for _, firmware := range []machine.Firmware{{Kind: machine.BIOS}, {Kind: machine.UEFI}} {
		inFTPair(t, 32<<20, func(t *testing.T, p *ftPair) {
			const romSize, rom = 128 << 10, 1<<32 - 128<<10
			want, got := make([]byte, romSize), bytes.Repeat([]byte{1}, romSize)
			require.NoError(t, p.vm.Space().WriteROM(got, rom)) // an older firmware
			require.NoError(t, p.from.Reset())
			require.NoError(t, p.from.Space().WriteROM(make([]byte, 2*page), rom))
			require.NoError(t, p.sender.Switchover(t.Context()))
			require.ErrorIs(t, <-p.received, ft.ErrSwitchover)
			require.NoError(t, p.from.Space().ReadAt(want, rom))
			require.NoError(t, p.vm.Space().ReadAt(got, rom))
			require.True(t, bytes.Equal(want, got))
		}, func(c *hv.Config) { c.Machine, c.Kernel, c.Firmware = hv.MachineRingo3, nil, firmware })
	}
}
