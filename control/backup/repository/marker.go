package repository

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"math"
	"time"

	"ringo/control/backup"
	"ringo/control/backup/target"
)

// A marker commits a manifest merely by existing. Its content is redundant: a copy of the label, followed by a
// sealed packList. The list saves a prune from reading the backup's pages.
const (
	// emptyMarker is the size of the markers that release 0.3 wrote, which contain neither label nor list.
	emptyMarker = 1
	// maxPackList is enough for about 8 TiB in full packs. A longer list is left out.
	maxPackList = 4 << 20
	maxMarker   = maxLabel + saltSize + maxPackList + tagSize
)

// packList encodes the packs that a backup needs. Each pack is three numbers: the index of its run, its number
// within the run, and the end of the bytes in use. The first use of a run's index is followed by the run's ID.
type packList struct {
	text []byte
	runs map[runID]int
}

func (l *packList) add(u packUse) {
	if len(l.text) > maxPackList {
		return
	}
	if l.runs == nil {
		l.runs = map[runID]int{}
	}
	position, known := l.runs[u.pack.run]
	if !known {
		position = len(l.runs)
		l.runs[u.pack.run] = position
	}
	l.text = binary.AppendUvarint(l.text, uint64(position))
	if !known {
		l.text = append(l.text, u.pack.run[:]...)
	}
	l.text = binary.AppendUvarint(binary.AppendUvarint(l.text, uint64(u.pack.number)), uint64(u.end))
}

// decodePackList calls f for each pack in text, and stops at the first error. valid is false if text is malformed.
func decodePackList(text []byte, f func(packUse) error) (valid bool, err error) {
	var runs []runID
	p := parser{text: text}
	for p.more() && err == nil {
		position := int(p.number(0, len(runs)))
		if position == len(runs) {
			runs = append(runs, runID{})
			copy(runs[position][:], p.bytes(len(runID{})))
		}
		u := (packUse{packID{runs[position], p.number(0, math.MaxInt32)}, p.number(0, math.MaxInt32)})
		if !p.failed {
			err = f(u)
		}
	}
	return !p.failed, err
}

func (n *namespace) putMarker(ctx context.Context, manifest string, needs *packList, lock time.Time) error {
	object, content := n.backups+"/"+markerOf(manifest), bytes.Clone(n.label)
	if len(needs.text) <= maxPackList {
		content = append(content, n.key.seal(object, needs.text)...)
	}
	return n.store.Put(ctx, object, content, target.PutOptions{LockUntil: lock})
}

// readMarker calls f for each pack listed in a backup's marker. listed is false if the marker has no intact list.
func (n *namespace) readMarker(ctx context.Context, d documents, manifest string, f func(packUse) error) (listed bool, err error) {
	object, size := n.backups+"/"+markerOf(manifest), d[markerOf(manifest)]
	if size <= emptyMarker || size > maxMarker {
		return false, nil
	}
	var list []byte
	err = n.read(ctx, object, 0, make([]byte, size), func(content []byte) error {
		_, sealed, _ := bytes.Cut(content, []byte{'\n'})
		if list, listed = n.key.open(object, sealed); !listed {
			return forged(object)
		}
		return nil
	})
	if errors.Is(err, backup.ErrDamaged) {
		return false, nil
	} else if err != nil {
		return false, err
	}
	return decodePackList(list, f)
}
