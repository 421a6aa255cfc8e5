package faulty

import (
	"cmp"
	"math/rand/v2"
	"sync"

	"ringo/storage/block"
)

// sector is the default of Options.Sector.
const sector = 512

// Options select the faults.
type Options struct {
	Seed uint64
	// Sector is the unit of requests, which the disk writes whole or not at all; 0 is 512 bytes.
	Sector uint32
	// CutAt is the number of the change (a write, a discard, zeroes, a flush)
	// at which the power goes, from 1; 0 leaves it on. Of that change a part
	// may happen.
	CutAt int
	// Fail is asked for each request before anything happens; an error is its
	// result. It may be nil.
	Fail func(*block.Request) error
	// Late has requests carried out and completed by other goroutines, in any
	// order.
	Late bool
	// Plain is a disk that cannot discard or write zeroes.
	Plain bool
}

// Disk is a disk in memory.
type Disk struct {
	o Options

	mu        sync.Mutex // protects the fields up to late
	random    *rand.Rand
	stable    []byte // the content that survives any power cut
	now       []byte // the content that reads see
	unflushed []change
	changes   int
	off       bool
	late      []*block.Request
	ran       sync.WaitGroup
}

// change is one that no flush has made stable yet.
type change struct {
	at     uint64
	data   []byte
	number int
	fua    bool // stable by itself
}

// New makes a disk with the content of data, which it does not change.
func New(data []byte, o Options) *Disk {
	o.Sector = cmp.Or(o.Sector, sector)
	return &Disk{
		o: o, random: rand.New(rand.NewPCG(o.Seed, 0)),
		stable: append([]byte(nil), data...), now: append([]byte(nil), data...),
	}
}

// Info says that writes need a flush.
func (d *Disk) Info() block.Info {
	return block.Info{
		Size: uint64(len(d.now)), Sector: d.o.Sector, Physical: d.o.Sector, Queues: 1, Cache: true,
		Discard: !d.o.Plain, Zeroes: !d.o.Plain, Model: "faulty disk",
	}
}

// Abort implements block.Disk. It gives no request up.
func (d *Disk) Abort(func(*block.Request) bool) {}

// NextData implements block.Disk. It knows no holes.
func (d *Disk) NextData(at uint64) (start, length uint64) { return block.AllData(d, at) }

// OnResize implements block.Disk. The size is fixed.
func (d *Disk) OnResize(func()) {}

// Close waits for the late requests.
func (d *Disk) Close() error {
	d.ran.Wait()
	return nil
}

// Changes is how many changes were asked for.
func (d *Disk) Changes() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.changes
}

// Submit carries out the requests, or lets them wait.
func (d *Disk) Submit(_ int, batch []*block.Request) {
	if !d.o.Late {
		for _, r := range batch {
			r.Finish(d.do(r), false)
		}
		return
	}
	d.mu.Lock()
	for _, r := range batch {
		r.Layer = d.changes // a flush covers only the changes before its submission
	}
	d.late = append(d.late, batch...)
	d.mu.Unlock()
	for range batch {
		d.ran.Add(1)
		go d.one()
	}
}

// one carries out a random waiting request.
func (d *Disk) one() {
	defer d.ran.Done()
	d.mu.Lock()
	i := d.random.IntN(len(d.late))
	r := d.late[i]
	last := len(d.late) - 1
	d.late[i] = d.late[last]
	d.late = d.late[:last]
	d.mu.Unlock()
	r.Finish(d.do(r), false)
}

func (d *Disk) do(r *block.Request) error {
	info := d.Info()
	if err := info.Check(r); err != nil {
		return err
	}
	if d.o.Plain && (r.Op == block.Discard || r.Op == block.WriteZeroes) {
		return block.ErrUnsupported
	}
	if d.o.Fail != nil {
		if err := d.o.Fail(r); err != nil {
			return err
		}
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.off {
		return block.ErrGone
	}
	if r.Op == block.Read {
		at := d.now[r.Offset:]
		for _, p := range r.Pieces {
			at = at[copy(p, at):]
		}
		return nil
	}
	return d.change(r)
}
