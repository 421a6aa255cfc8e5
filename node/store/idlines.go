package store

import (
	"maps"
	"slices"
	"strings"

	"ringo/internal/vmid"
)

// idLines encodes the key ids of the record. It keeps the lines, and encodes only those that have changed.
type idLines struct {
	byName map[string]*idLine
	sorted []*idLine
}

type idLine struct {
	name     string
	identity vmid.Identity
	text     []byte // with the line break before it
}

// appendTo appends the key, padded with spaces to a multiple of step. So a new VM does not move the texts that follow,
// and the disk need not write them again.
func (l *idLines) appendTo(out []byte, ids Identities, step int) []byte {
	l.set(ids)
	if len(ids) == 0 {
		return out
	}
	out = append(out, "ids:"...)
	start := len(out)
	for _, line := range l.sorted {
		out = append(out, line.text...)
	}
	return endPaddedLine(out, len(out)-start, step)
}

func (l *idLines) set(ids Identities) {
	if l.byName == nil {
		l.byName = make(map[string]*idLine, len(ids))
	}
	for name, identity := range ids {
		line := l.byName[name]
		if line != nil && line.identity == identity {
			continue
		}
		if line == nil {
			line = l.insert(name)
		}
		line.identity = identity
		line.text = appendQuoted([]byte("\n  "), name)
		line.text = appendQuoted(append(line.text, ": "...), string(identity))
	}
	if len(l.byName) > len(ids) {
		isGone := func(line *idLine) bool {
			_, ok := ids[line.name]
			return !ok
		}
		l.sorted = slices.DeleteFunc(l.sorted, isGone)
		maps.DeleteFunc(l.byName, func(_ string, line *idLine) bool { return isGone(line) })
	}
}

func (l *idLines) insert(name string) *idLine {
	line := &idLine{name: name}
	at, _ := slices.BinarySearchFunc(l.sorted, name, func(x *idLine, name string) int { return strings.Compare(x.name, name) })
	l.sorted, l.byName[name] = slices.Insert(l.sorted, at, line), line
	return line
}
