package block

import (
	"errors"

	"ringo/api/errcode"
)

// The errors of a request. Disks wrap them with details, so test for them with errors.Is.
// After ErrGone, every later request to that disk fails too.
var (
	ErrRange       = errcode.Invalid.New("beyond the end of the disk, or not a multiple of its sectors", "")
	ErrReadOnly    = errcode.Conflict.New("the disk is read-only", "")
	ErrUnsupported = errors.New("the disk cannot do this")
	ErrNoSpace     = errcode.NoSpace.New("no space is left under the disk", "delete volumes, or add space: to the pool, or to the NAS or array under it if that is full")
	ErrMedium      = errors.New("the medium failed")
	ErrGone        = errors.New("the disk is gone")
	// ErrCacheLost fails one flush of a disk that is sound otherwise. Its user may repeat the writes and the flush.
	ErrCacheLost = errors.New("the disk may have lost unflushed writes")
)

// Op is the operation of a Request.
type Op uint8

const (
	// Read fills the pieces from the disk.
	Read Op = iota
	// Write stores the pieces. Without FUA, a disk with a cache may lose them until the next Flush.
	Write
	// Flush makes durable the writes of all requests that had completed when it was submitted.
	Flush
	// Discard says that the content is not needed any more; it is undefined afterwards.
	Discard
	// WriteZeroes makes the range read as zeroes.
	WriteZeroes
)

// String is the operation's name.
func (o Op) String() string {
	names := [...]string{"read", "write", "flush", "discard", "write zeroes"}
	if int(o) < len(names) {
		return names[o]
	}
	return "unknown operation"
}

// Request is one operation. Its owner allocates it once and reuses it; from Submit until Done is
// called it belongs to the disk.
type Request struct {
	Op     Op
	Offset uint64 // first byte
	Length uint64 // bytes; for Read and Write, the total length of Pieces
	// Pieces is the scatter-gather list. Each piece has any address and length; only Offset and
	// Length must be multiples of the sector. The disk must not keep them after Done. A guest may
	// change the data during a write, so a layer that checks it or reads it twice works on a copy.
	Pieces [][]byte
	FUA    bool // Write, WriteZeroes: on stable storage before Done
	Unmap  bool // WriteZeroes: the range may be deallocated
	// Priority puts it ahead of the requests that wait for room in a driver's queue. Guests'
	// requests never have it.
	Priority bool

	// Err is the result, set before Done is called.
	Err  error
	Done Completer
	// Tag is the owner's, Layer the disk's while it has the request.
	Tag   uint64
	Layer any
}

// Completer receives finished requests. Complete is called once for each, from any goroutine,
// perhaps before Submit has returned; it must not block, or recurse into Submit without a bound.
// more says that another completion for the same Completer follows at once, so that a device can
// interrupt its guest after the last; a disk that serves several Completers or cannot know passes
// false.
type Completer interface {
	Complete(r *Request, more bool)
}

// BatchCompleter is a Completer that takes several requests in one call. CompleteBatch completes
// some of its own at the start of batch, perhaps none, and returns how many.
type BatchCompleter interface {
	CompleteBatch(batch []*Request) int
}

// Info describes a disk. Size may change while the disk is in use; see Disk.OnResize.
type Info struct {
	Size     uint64 // bytes, a multiple of Sector
	Sector   uint32 // unit of requests: 512 or 4096 bytes
	Physical uint32 // unit that is written without read-modify-write; at least Sector
	Queues   int    // queues that run in parallel; at least 1
	ReadOnly bool
	Cache    bool // writes are stable only after Flush
	Discard  bool
	Zeroes   bool   // WriteZeroes is cheaper than Write
	InFile   bool   // it is a sparse file, so discarded space is free for other files
	Model    string // for display
	Serial   string
	WWN      string // world wide name in hexadecimal; empty if the driver knows none
}

// Disk is a range of bytes that outlives its users' crashes. All methods may be
// called by several goroutines at once. Its dynamic type can be compared, as a
// pointer can, because layers ask whether two parts lie on the same disk.
//
// Every method is required, even where a disk has nothing to do. So a layer cannot silently lose
// an ability of the disk below it. A layer that keeps offsets and content can embed Forward.
type Disk interface {
	// Info returns the disk's current properties.
	Info() Info
	// Submit queues requests on one of the disk's queues; the number is taken modulo their count.
	// It never waits for the medium and never fails: an invalid request completes with an error.
	// The slice itself stays the caller's. Requests may complete in any order.
	Submit(queue int, batch []*Request)
	// Abort asks the disk to complete requests in flight soon. A request that it gives up completes
	// with ErrAborted. After that the disk does not touch the request's Pieces, and none of its data
	// reaches the medium behind a later request. A VM that is paused or migrated aborts its
	// requests, and submits them again.
	//
	// Abort itself promises nothing: a disk that cannot give a request up lets it run to its end.
	// So the caller always waits for the completions.
	//
	// The disk may have other users, so mine selects the requests. It is called for some requests in
	// flight, perhaps with a lock held, and must only read them.
	Abort(mine func(*Request) bool)
	// NextData returns the first range from at on that may hold data. Everything between at and
	// start reads as zeroes, considering the requests that had completed before the call. The range
	// may hold zeroes too, and more data may follow it without a hole. After the last data, start is
	// the size of the disk and length is 0. Both are multiples of the sector if at is one.
	//
	// It may wait for the medium. A range whose state cannot be determined counts as data, so that
	// a read reports the error. A disk that knows no holes returns AllData.
	NextData(at uint64) (start, length uint64)
	// OnResize makes the disk call f after each change of its size, on any goroutine. It replaces
	// the previous function, and nil ends the calls. A disk of a fixed size ignores it.
	OnResize(f func())
	// Close releases the disk's resources. Requests in flight complete first; later ones complete
	// with ErrGone.
	Close() error
}

// Settler is a Disk whose Settle returns when no request is in flight.
type Settler interface {
	Disk
	Settle()
}

// Check validates a request. Every disk calls it first, so that all reject the same requests.
func (i *Info) Check(r *Request) error {
	unit := uint64(max(i.Sector, 1))
	switch {
	case r.Op == Flush:
		return nil
	case r.Op > WriteZeroes:
		return ErrUnsupported
	case r.Offset > i.Size || r.Length > i.Size-r.Offset || (r.Offset|r.Length)%unit != 0:
		return ErrRange
	case r.Op != Read && i.ReadOnly:
		return ErrReadOnly
	case r.Op <= Write && r.Length != Bytes(r.Pieces):
		return ErrRange
	}
	return nil
}

// Bytes is the length of all pieces together.
func Bytes(pieces [][]byte) uint64 {
	n := uint64(0)
	for _, p := range pieces {
		n += uint64(len(p))
	}
	return n
}

// Finish completes a request with a result.
func (r *Request) Finish(err error, more bool) {
	r.Err = err
	r.Done.Complete(r, more)
}

// FinishAll completes the requests of one Submit, which have their Err set, in order.
func FinishAll(batch []*Request) {
	for len(batch) > 1 {
		r, n := batch[0], 0
		if b, ok := r.Done.(BatchCompleter); ok {
			n = b.CompleteBatch(batch)
		}
		if n == 0 {
			r.Done.Complete(r, true)
		}
		batch = batch[max(n, 1):]
	}
	if len(batch) == 1 {
		batch[0].Done.Complete(batch[0], false)
	}
}
