package catalog

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// maxRun is the most entries in a run. At 100,000 entries, a run and the list of all runs are of similar size.
const maxRun = 256

// nameIndex lists names in order, each with the ID of a volume. Like a record it is never modified, only replaced. Its
// entries are divided into runs, so that a change copies one run and shares the others.
type nameIndex struct {
	runs [][]indexEntry // none is empty
	size int
}

type indexEntry struct {
	name string
	id   ID
}

func compareEntries(a, b indexEntry) int {
	return cmp.Or(strings.Compare(a.name, b.name), cmp.Compare(a.id, b.id))
}

// newNameIndex sorts some entries, and keeps them.
func newNameIndex(all []indexEntry) nameIndex {
	slices.SortFunc(all, compareEntries)
	return nameIndex{slices.Collect(slices.Chunk(all, maxRun)), len(all)}
}

// search returns the place of an entry, or the place at which it belongs. The index must not be empty.
func (x nameIndex) search(e indexEntry) (run, at int, found bool) {
	compareLast := func(run []indexEntry, e indexEntry) int { return compareEntries(run[len(run)-1], e) }
	run, _ = slices.BinarySearchFunc(x.runs[:len(x.runs)-1], e, compareLast)
	at, found = slices.BinarySearchFunc(x.runs[run], e, compareEntries)
	return run, at, found
}

// with returns a copy that has one more entry.
func (x nameIndex) with(e indexEntry) nameIndex {
	if x.size == 0 {
		return newNameIndex([]indexEntry{e})
	}
	run, at, _ := x.search(e)
	entries := slices.Concat(x.runs[run][:at], []indexEntry{e}, x.runs[run][at:])
	replacement := [][]indexEntry{entries}
	if len(entries) > maxRun {
		replacement = [][]indexEntry{entries[:maxRun/2], entries[maxRun/2:]}
	}
	return nameIndex{slices.Concat(x.runs[:run], replacement, x.runs[run+1:]), x.size + 1}
}

// without returns a copy that lacks an entry.
func (x nameIndex) without(e indexEntry) nameIndex {
	if x.size == 0 {
		return x
	}
	run, at, found := x.search(e)
	if !found {
		return x
	}
	var replacement [][]indexEntry
	if entries := x.runs[run]; len(entries) > 1 {
		replacement = append(replacement, slices.Concat(entries[:at], entries[at+1:]))
	}
	return nameIndex{slices.Concat(x.runs[:run], replacement, x.runs[run+1:]), x.size - 1}
}

func (x nameIndex) withPrefix(prefix string) iter.Seq[indexEntry] {
	return func(yield func(indexEntry) bool) {
		if x.size == 0 {
			return
		}
		first, at, _ := x.search(indexEntry{name: prefix})
		for _, run := range x.runs[first:] {
			for _, e := range run[at:] {
				if !strings.HasPrefix(e.name, prefix) || !yield(e) {
					return
				}
			}
			at = 0
		}
	}
}
