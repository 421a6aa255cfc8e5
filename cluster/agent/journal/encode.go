package journal

import (
	"encoding/binary"
	"errors"

	"go.etcd.io/raft/v3/raftpb"

	"ringo/cluster/core"
)

// Flags for the parts that a write has.
const (
	hasForget = 1 << iota
	hasReplace
	hasHard
	hasSnapshot
)

var errShort = errors.New("it ends too early")

// encoder writes numbers as varints, and texts with their lengths before them.
type encoder []byte

func (e *encoder) number(n ...uint64) {
	for _, n := range n {
		*e = binary.AppendUvarint(*e, n)
	}
}

func (e *encoder) list(l []uint64) {
	e.number(uint64(len(l)))
	e.number(l...)
}

func (e *encoder) text(b []byte) {
	e.number(uint64(len(b)))
	*e = append(*e, b...)
}

func bit(is bool) uint64 {
	if is {
		return 1
	}
	return 0
}

func (e *encoder) write(w *core.Write) {
	has := bit(w.Forget)*hasForget | bit(w.Replace)*hasReplace | bit(w.Hard != nil)*hasHard | bit(w.Snapshot != nil)*hasSnapshot
	e.number(has, w.ID, w.Generation, w.Skip)
	if h := w.Hard; h != nil {
		e.number(h.GetTerm(), h.GetVote(), h.GetCommit())
	}
	if s := w.Snapshot; s != nil {
		m := s.GetMetadata()
		c := m.GetConfState()
		e.number(m.GetIndex(), m.GetTerm())
		e.list(c.GetVoters())
		e.list(c.GetLearners())
		e.list(c.GetVotersOutgoing())
		e.list(c.GetLearnersNext())
		e.number(bit(c.GetAutoLeave()))
		e.text(s.GetData())
	}
	e.number(uint64(len(w.Entries)))
	for _, x := range w.Entries {
		e.number(x.GetTerm(), x.GetIndex(), uint64(x.GetType()))
		e.text(x.GetData())
	}
}

// decoder is the inverse of encoder. After an error it returns zeros.
type decoder struct {
	rest []byte
	err  error
}

func (d *decoder) number() uint64 {
	n, size := binary.Uvarint(d.rest)
	if size <= 0 {
		d.rest, d.err = nil, errShort
		return 0
	}
	d.rest = d.rest[size:]
	return n
}

// count reads a number of items, each of which takes at least one byte.
func (d *decoder) count() int {
	n := d.number()
	if n > uint64(len(d.rest)) {
		d.rest, d.err = nil, errShort
		return 0
	}
	return int(n)
}

func (d *decoder) list() []uint64 {
	var l []uint64
	for range d.count() {
		l = append(l, d.number())
	}
	return l
}

func (d *decoder) text() []byte {
	n := d.count()
	b := d.rest[:n:n]
	d.rest = d.rest[n:]
	return b
}

func (d *decoder) write() *core.Write {
	has := d.number()
	w := &core.Write{ID: d.number(), Generation: d.number(), Skip: d.number(), Forget: has&hasForget != 0, Replace: has&hasReplace != 0}
	if has&hasHard != 0 {
		w.Hard = &raftpb.HardState{Term: new(d.number()), Vote: new(d.number()), Commit: new(d.number())}
	}
	if has&hasSnapshot != 0 {
		m := &raftpb.SnapshotMetadata{Index: new(d.number()), Term: new(d.number())}
		m.ConfState = &raftpb.ConfState{Voters: d.list(), Learners: d.list(), VotersOutgoing: d.list(), LearnersNext: d.list(), AutoLeave: new(d.number() == 1)}
		w.Snapshot = &raftpb.Snapshot{Metadata: m, Data: d.text()}
	}
	for range d.count() {
		e := &raftpb.Entry{Term: new(d.number()), Index: new(d.number()), Type: raftpb.EntryType(d.number()).Enum()}
		if b := d.text(); len(b) > 0 {
			e.Data = b
		}
		w.Entries = append(w.Entries, e)
	}
	return w
}
