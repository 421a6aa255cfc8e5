package hydrate

import (
	"bytes"
	"context"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/block"
	"ringo/storage/disktest"
	"ringo/storage/faulty"
	"ringo/storage/ram"
	"ringo/testkit/tier"
)

func TestItBehavesLikeADisk(t *testing.T) {
	disktest.Model(t, func(t *rapid.T) disktest.Subject {
		const segment = 8 << 10
		size := 512 * rapid.IntRange(1, 200).Draw(t, "sectors")
		source := &testSource{data: randomContent(rapid.Uint64().Draw(t, "seed"), size, 6<<10)}
		volume, stored := bytes.Repeat([]byte{0xEE}, size), emptyMap(t, uint64(size), segment)
		onDemand := rapid.Bool().Draw(t, "on demand")
		open := func() *Disk {
			return openOn(t, ram.NewBytes(volume, false), ram.NewBytes(stored, false), source, onDemand)
		}
		d := open()
		return disktest.Subject{Disk: d, Content: source.data, Reopen: func() block.Disk {
			if rapid.Bool().Draw(t, "copy") {
				require.NoError(t, d.Copy(context.Background(), hasRoom))
			}
			require.NoError(t, d.Close())
			d = open()
			return d
		}}
	})
}

const (
	sector     = 512
	cutSegment = 4 << 10
	cutSectors = 203 // the last segment is short
	writers    = 3
)

// ledger says what each sector may hold after a power cut: its last stable content, or that of a later write.
// A nil entry allows anything, as after a discard.
type ledger [cutSectors][][]byte

// writer is one thread of a guest. It has a range of sectors, whose ends share their segments with its neighbors.
type writer struct {
	t          *testing.T
	random     *rand.Rand
	ledger     *ledger
	first, end int
}

// run sends requests until the power is gone, or count are done.
func (w *writer) run(d block.Disk, count int) {
	for range count {
		time.Sleep(time.Duration(w.random.IntN(4000)) * time.Millisecond)
		at := w.first + w.random.IntN(w.end-w.first)
		n := 1 + w.random.IntN(min(w.end-at, 30))
		op := []block.Op{block.Read, block.Write, block.Write, block.WriteZeroes, block.Discard, block.Flush}[w.random.IntN(6)]
		if w.send(d, op, at, n) != nil {
			return
		}
	}
}

func (w *writer) send(d block.Disk, op block.Op, at, n int) error {
	if op == block.Flush {
		err := block.Sync(d)
		if err == nil {
			w.settle(w.first, w.end)
		}
		return err
	}
	data := make([]byte, n*sector)
	r := &block.Request{Op: op, Offset: uint64(at * sector), Length: uint64(len(data))}
	if op <= block.Write {
		r.Pieces = [][]byte{data[:100], data[100:]}
	}
	r.FUA = (op == block.Write || op == block.WriteZeroes) && w.random.IntN(4) == 0
	for i := range n {
		content := data[i*sector:][:sector]
		switch op {
		case block.Write:
			binary.LittleEndian.PutUint64(content, w.random.Uint64()|1)
			fallthrough
		case block.WriteZeroes:
			w.ledger[at+i] = append(w.ledger[at+i], content)
		case block.Discard:
			w.ledger[at+i] = append(w.ledger[at+i], nil)
		}
	}
	if err := block.Do(d, r); err != nil {
		return err
	}
	if r.FUA {
		w.settle(at, at+n)
	}
	for i := 0; i < n && op == block.Read; i++ {
		may := w.ledger[at+i]
		if last := may[len(may)-1]; last != nil && !bytes.Equal(last, data[i*sector:][:sector]) {
			w.t.Errorf("sector %d does not read as it was last written", at+i)
		}
	}
	return nil
}

// settle notes that the last writes to some sectors are stable.
func (w *writer) settle(first, end int) {
	for i := first; i < end; i++ {
		w.ledger[i] = w.ledger[i][len(w.ledger[i])-1:]
	}
}

// check compares a content with the ledger.
func (l *ledger) check(t *testing.T, data []byte) {
	for i, may := range l {
		found := data[i*sector:][:sector]
		allowed := slices.ContainsFunc(may, func(content []byte) bool { return content == nil || bytes.Equal(content, found) })
		require.True(t, allowed, "sector %d has neither its stable content nor a later write", i)
	}
}

// machine has the two disks, which lose their power together, at the nth change of either.
type machine struct {
	volume, stored *faulty.Disk
	left           atomic.Int64
}

func powerOn(volume, stored []byte, random *rand.Rand, changes int) *machine {
	m := &machine{}
	m.left.Store(int64(changes))
	fail := func(r *block.Request) error {
		if r.Op != block.Read {
			m.left.Add(-1)
		}
		if m.left.Load() < 0 {
			return block.ErrGone
		}
		return nil
	}
	m.volume = faulty.New(volume, faulty.Options{Seed: random.Uint64(), Fail: fail, Late: true})
	m.stored = faulty.New(stored, faulty.Options{Seed: random.Uint64(), Fail: fail, Late: true})
	return m
}

// Three threads of a guest and the copy work at once, while the source comes and goes. The power is cut several times.
// After each cut the disk must have all flushed writes, and the backup's content wherever nothing was written.
func TestPowerCutsLoseNoFlushedWrite(t *testing.T) {
	for seed := range uint64(tier.Pick(100, 3000, 100_000)) {
		if !t.Run(fmt.Sprint(seed), func(t *testing.T) { synctest.Test(t, func(t *testing.T) { cutRepeatedly(t, seed) }) }) {
			break
		}
	}
}

func cutRepeatedly(t *testing.T, seed uint64) {
	random := rand.New(rand.NewPCG(seed, 0))
	source := &testSource{data: randomContent(seed, cutSectors*sector, 7<<10), delay: 700 * time.Millisecond}
	volume, stored := make([]byte, len(source.data)), emptyMap(t, uint64(len(source.data)), cutSegment)
	l, content := new(ledger), source.data
	for range 3 {
		for i := range l {
			l[i] = [][]byte{content[i*sector:][:sector]}
		}
		m := powerOn(volume, stored, random, random.IntN(60))
		runUntilCut(t, m, source, l, random)
		volume, stored = m.volume.AfterCut(), m.stored.AfterCut()

		// The check works on copies, so that the next round still has missing segments.
		reader := openOn(t, faulty.New(volume, faulty.Options{}), faulty.New(stored, faulty.Options{}), source, true)
		content = readAll(t, reader)
		require.NoError(t, reader.Close())
		l.check(t, content)
	}

	whole := faulty.New(volume, faulty.Options{})
	d := openOn(t, whole, faulty.New(stored, faulty.Options{}), source, false)
	require.NoError(t, d.Copy(t.Context(), hasRoom))
	require.NoError(t, d.Finish())
	require.True(t, bytes.Equal(content, whole.AfterCut()), "the bare volume differs from what the layer has read")
	require.NoError(t, d.Close())
}

func runUntilCut(t *testing.T, m *machine, source *testSource, l *ledger, random *rand.Rand) {
	d := openOn(t, m.volume, m.stored, source, random.IntN(2) == 0)
	var guest, others sync.WaitGroup
	for i := range writers {
		w := &writer{t: t, random: rand.New(rand.NewPCG(random.Uint64(), 0)), ledger: l, first: i * cutSectors / writers, end: (i + 1) * cutSectors / writers}
		guest.Go(func() { w.run(d, 12) })
	}
	copyAfter, outageAfter := time.Duration(random.IntN(40_000))*time.Millisecond, time.Duration(random.IntN(10_000))*time.Millisecond
	others.Go(func() {
		time.Sleep(copyAfter)
		_ = d.Copy(t.Context(), hasRoom)
	})
	others.Go(func() {
		time.Sleep(outageAfter)
		source.set(func() { source.away = true })
		time.Sleep(3 * time.Second)
		source.set(func() { source.away = false })
	})
	guest.Wait()
	m.left.Store(-1)
	_ = d.Close()
	others.Wait()
}
