package nodesim

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/pem"
	"fmt"
	"io"
	"net"
	"net/netip"
	"sync"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/storage/block"
)

// installation is one of two clusters that replicate to each other. Each has a world of its own.
type installation struct {
	*poolAdmin
	far  *installation
	life context.Context // of the link
}

// gateway is the address at which an installation reaches a machine of the other one.
func gateway(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 9, 0, byte(1 + i)}) }

// connect forwards the gateways to the other installation, and stores a token of that as a secret.
func (s *installation) connect() {
	from := s.far.net.PowerOn("10.9.1.1", 10*latency)
	for i, m := range s.far.machines {
		l := s.net.PowerOn(gateway(i).String(), 10*latency).Listen(apiPort)
		context.AfterFunc(s.life, func() { _ = l.Close() })
		go func() {
			for c, err := l.Accept(); err == nil; c, err = l.Accept() {
				go s.relay(c, func(ctx context.Context) (net.Conn, error) {
					return from.Dial(ctx, "tcp", fmt.Sprint(m.address, ":", apiPort))
				})
			}
		}()
	}
	token, err := s.far.machines[0].api.Node().NewToken(s.t.Context(), v1.NewToken{Role: v1.RoleExport})
	require.NoError(s.t, err)
	_, err = s.machines[0].api.Secrets().Set(s.t.Context(), "far", token.Token)
	require.NoError(s.t, err)
}

func (s *installation) relay(near net.Conn, dial func(context.Context) (net.Conn, error)) {
	defer near.Close()
	ctx, cancel := context.WithCancel(s.life)
	defer cancel()
	far, err := dial(ctx)
	if err != nil {
		return
	}
	defer far.Close()
	go func() {
		_, _ = io.Copy(far, near)
		cancel()
	}()
	go func() {
		_, _ = io.Copy(near, far)
		cancel()
	}()
	<-ctx.Done()
}

// linkCut cuts all machines from the other installation.
func (s *installation) linkCut(*machine) func() {
	var ends []func()
	for _, m := range s.machines {
		for i := range s.far.machines {
			ends = append(ends, s.cutBothWays(m.address, gateway(i))...)
		}
	}
	return s.all("the link to the other installation is cut", ends)
}

// replicaSettings are those for a replica of the other installation's VM.
func (s *installation) replicaSettings() v1.ReplicaSettings {
	k, err := s.far.keys.Node("a")
	require.NoError(s.t, err)
	x := v1.ReplicaSettings{
		CA: string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: k.Authority.Raw})), Secret: "far", Pool: poolName,
		AllowFiles: true, Every: 60, Rate: pick(s.world, []uint64{0, 64 << 10, 256 << 10}),
	}
	for i := range s.far.machines {
		x.From = append(x.From, gateway(i).String())
	}
	return x
}

// journalGuest writes numbered blocks to its two disks in turn, and repeats each until it is flushed. So the
// content at any instant follows from the highest number in it.
type journalGuest struct {
	*guest
	mu      sync.Mutex
	flushed []time.Time // when each write was, from the first
}

const (
	journalDisks = 2
	journalSlots = 8
)

func journalPlace(n int) (disk int, offset uint64) {
	return n % journalDisks, uint64(n/journalDisks%journalSlots)*slotSize + slotSize/8
}

func journalBlock(n int) []byte {
	return bytes.Repeat(binary.LittleEndian.AppendUint64(nil, uint64(n)), blockSize/8)
}

// flushedBefore is the number of the last write that was flushed before a time.
func (g *journalGuest) flushedBefore(at time.Time) (n int) {
	g.mu.Lock()
	defer g.mu.Unlock()
	for n < len(g.flushed) && g.flushed[n].Before(at) {
		n++
	}
	return n
}

// start runs the guest wherever its VM runs, until stop is called.
func (g *journalGuest) start() (stop func()) {
	ctx, cancel := context.WithCancel(g.w.t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		for seen := map[instance]bool{}; ctx.Err() == nil; time.Sleep(writeEvery) {
			for _, i := range g.running() {
				if !seen[i] {
					seen[i] = true
					running.Go(func() { g.writeOn(ctx, i) })
				}
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

func (g *journalGuest) writeOn(ctx context.Context, i instance) {
	for ; ctx.Err() == nil && i.on.up.Load() == i.boot && i.vm.Status().Starts == i.starts; time.Sleep(writeEvery) {
		g.mu.Lock()
		n := len(g.flushed) + 1
		g.mu.Unlock()
		number, offset := journalPlace(n)
		d := i.vm.Backends().Disk(number)
		if d == nil || !i.runs() || block.WriteAt(d, journalBlock(n), offset) != nil || !i.runs() || block.Sync(d) != nil || !i.runs() {
			continue
		}
		g.mu.Lock()
		if n == len(g.flushed)+1 {
			g.flushed = append(g.flushed, time.Now())
		}
		g.mu.Unlock()
	}
}

// readJournal returns the number of the last write on the disks of a running VM, which must be of one instant.
func (w *world) readJournal(name string) (last int) {
	i := (&guest{w: w, name: name}).await(10 * latency)
	var got, want [journalDisks][]byte
	for number := range got {
		got[number] = readDisk(w.t, i.vm.Backends().Disk(number))
		want[number] = make([]byte, len(got[number]))
	}
	for n := range journalDisks * journalSlots {
		number, offset := journalPlace(n)
		last = max(last, int(binary.LittleEndian.Uint64(got[number][offset:])))
	}
	for n := max(1, last-journalDisks*journalSlots); n <= last; n++ {
		number, offset := journalPlace(n)
		copy(want[number][offset:], journalBlock(n))
	}
	for number := range got {
		if !bytes.Equal(got[number], want[number]) {
			w.failf("disk %d of %s is not as it was after write %d", number, name, last)
		}
	}
	return last
}
