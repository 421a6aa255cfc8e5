package audit

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/v1"
	"ringo/node/log"
)

const (
	// memoryBlocks is the size of the ring on a node that cannot store it.
	memoryBlocks = 64
	// maxWaiting is how many entries may wait for the disk. Later ones are only counted.
	maxWaiting = 1024
	// diskTimeout is how long anybody waits for the disk.
	diskTimeout = time.Second
	// DefaultLimit is how many entries a query without a limit returns.
	DefaultLimit = 200
)

// ErrNotStored says that the node has no disk for the log.
var ErrNotStored = errors.New("it has no node.state that works")

// Disk is where the ring lies.
type Disk interface {
	SpareSize() uint64
	ReadSpare(p []byte, offset uint64) error
	WriteSpare(p []byte, offset uint64) error
}

// Log is the audit log of a node. Any goroutine may use it.
type Log struct {
	text *log.Source

	mu      sync.Mutex // guards what follows; not held during I/O
	ring    *ring      // nil until the disk is read
	disk    Disk       // nil if nothing is stored
	err     error      // why entries are not stored
	waiting [][]byte   // lines that are not in the ring yet
	omitted int
	idle    chan struct{} // closed when the writer ends; nil if none runs
}

// New makes a log in memory. Entries are repeated in text.
func New(text *log.Source) *Log {
	return &Log{text: text, ring: newRing(make([]block, memoryBlocks)), err: ErrNotStored}
}

// Open goes on with the entries on a disk, which are read when they are first needed. It is called
// before the first Record.
func (l *Log) Open(d Disk) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.ring, l.disk, l.err = nil, d, nil
}

// Close stores what waits. Later entries stay in memory.
func (l *Log) Close() {
	l.mu.Lock()
	idle := l.idle
	l.mu.Unlock()
	await(idle)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.disk = nil
}

// Err says why entries are not stored; nil if they are.
func (l *Log) Err() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.err
}

// Record adds an entry, whose time is now. Flush waits for it.
func (l *Log) Record(e v1.AuditEntry) {
	e.Time = time.Now().UTC()
	bound(&e)
	level := log.LevelInfo
	if e.Result == v1.AuditRefused {
		level = log.LevelWarn
	}
	l.text.Audit(level, sentence(&e))
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.waiting) >= maxWaiting {
		l.omitted += 1 + e.Omitted
		return
	}
	e.Omitted, l.omitted = e.Omitted+l.omitted, 0
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	_ = enc.Encode(&e) // it has only strings and numbers
	l.waiting = append(l.waiting, line.Bytes())
	l.start()
}

// Flush returns when all entries are stored, or the disk has taken too long.
func (l *Log) Flush() {
	l.mu.Lock()
	l.start()
	idle := l.idle
	l.mu.Unlock()
	await(idle)
}

func await(idle <-chan struct{}) {
	if idle == nil {
		return
	}
	timeout := time.NewTimer(diskTimeout)
	defer timeout.Stop()
	select {
	case <-idle:
	case <-timeout.C:
	}
}

// start runs the writer if it has work. The caller holds mu.
func (l *Log) start() {
	if l.idle == nil && (l.ring == nil || len(l.waiting) > 0) {
		l.idle = make(chan struct{})
		go l.write()
	}
}

// write moves the waiting entries to the ring and the disk.
func (l *Log) write() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.ring == nil {
		l.load()
	}
	for len(l.waiting) > 0 {
		n, place := l.ring.add(l.waiting)
		l.waiting = slices.Delete(l.waiting, 0, n)
		if d, b := l.disk, l.ring.blocks[place]; d != nil {
			l.mu.Unlock()
			err := d.WriteSpare(b.encode(), uint64(place)*blockSize)
			l.mu.Lock()
			l.setErr(err)
		}
	}
	close(l.idle)
	l.idle = nil
}

// load reads the ring. If that fails nothing is written, which could destroy the newest entries. The
// caller holds mu, which is released meanwhile.
func (l *Log) load() {
	d := l.disk
	l.mu.Unlock()
	blocks, err := read(d)
	l.mu.Lock()
	l.setErr(err)
	if err != nil {
		blocks, l.disk = make([]block, memoryBlocks), nil
	}
	l.ring = newRing(blocks)
}

func read(d Disk) (blocks []block, err error) {
	if d == nil || d.SpareSize() < 2*blockSize {
		return nil, ErrNotStored
	}
	p := make([]byte, 64*blockSize)
	for at, size := uint64(0), d.SpareSize(); at < size; at += uint64(len(p)) {
		p = p[:min(uint64(len(p)), size-at)]
		if err := d.ReadSpare(p, at); err != nil {
			return nil, err
		}
		for b := range slices.Chunk(p, blockSize) {
			blocks = append(blocks, decode(b))
		}
	}
	return blocks, nil
}

func (l *Log) setErr(err error) {
	if err != nil && l.err == nil {
		l.text.Logf(log.LevelError, "the audit log is not stored on node.state: %v", err)
	}
	l.err = err
}

// List returns the newest entries that a query chooses, the newest first.
func (l *Log) List(q v1.AuditQuery) []v1.AuditEntry {
	return l.Search(cmp.Or(q.Limit, DefaultLimit), func(e *v1.AuditEntry) bool { return chooses(&q, e) })
}

// Search returns the newest entries that a function wants, up to a limit.
func (l *Log) Search(limit int, wanted func(*v1.AuditEntry) bool) (found []v1.AuditEntry) {
	l.Flush()
	next := ^uint64(0)
	for _, b := range l.newestFirst() {
		lines := slices.Collect(bytes.Lines(b.lines))
		for i, line := range slices.Backward(lines) {
			var e v1.AuditEntry
			seq := b.first + uint64(i)
			if seq >= next || json.Unmarshal(line, &e) != nil { // the older copy of a block
				continue
			}
			e.Seq, next = seq, seq
			if !wanted(&e) {
				continue
			}
			if found = append(found, e); len(found) == limit {
				return found
			}
		}
	}
	return found
}

// newestFirst are the blocks, and the waiting entries as one more.
func (l *Log) newestFirst() []block {
	l.mu.Lock()
	defer l.mu.Unlock()
	all := []block{{lines: slices.Concat(l.waiting...)}}
	if l.ring != nil {
		all[0].first = l.ring.next
		all = append(all, l.ring.blocks...)
	}
	slices.SortFunc(all, func(a, b block) int { return cmp.Or(cmp.Compare(b.first, a.first), len(b.lines)-len(a.lines)) })
	return all
}

func chooses(q *v1.AuditQuery, e *v1.AuditEntry) bool {
	return (q.User == "" || e.User == q.User) && (q.Action == "" || e.Action == q.Action) && strings.Contains(e.Object, q.Object) &&
		!e.Time.Before(q.Since) && (q.Before.IsZero() || e.Time.Before(q.Before))
}

// bound makes each text of an entry one harmless line, and short enough for all to fit into a block
// even if JSON doubles them.
func bound(e *v1.AuditEntry) {
	for _, f := range []struct {
		text *string
		most int
	}{
		{&e.User, 64}, {&e.By, 16}, {&e.Token, 64}, {&e.From, 48}, {&e.Via, 64}, {&e.Action, 64},
		{&e.Object, 400}, {&e.Detail, 400}, {&e.Result, 16}, {&e.Error, 400}, {&e.Task, 32}, {&e.VM, 64}, {&e.VMID, 32},
	} {
		s := strings.Join(strings.Fields(log.Printable(*f.text)), " ")
		if len(s) > f.most {
			s = strings.ToValidUTF8(s[:f.most-len("...")], "") + "..."
		}
		*f.text = s
	}
}

// sentence is an entry as a line of the node's log, in key=value form for the filters of log servers.
func sentence(e *v1.AuditEntry) string {
	var b strings.Builder
	b.WriteString("audit:")
	for _, f := range [][2]string{
		{"user", e.User}, {"by", e.By}, {"token", e.Token}, {"from", e.From}, {"via", e.Via}, {"action", e.Action},
		{"object", e.Object}, {"detail", e.Detail}, {"task", e.Task}, {"result", e.Result}, {"error", e.Error},
	} {
		switch {
		case strings.ContainsAny(f[1], ` "=\`):
			fmt.Fprintf(&b, " %s=%q", f[0], f[1])
		case f[1] != "":
			fmt.Fprintf(&b, " %s=%s", f[0], f[1])
		}
	}
	if e.Omitted > 0 {
		fmt.Fprintf(&b, " omitted=%d", e.Omitted)
	}
	return b.String()
}
