package catalog

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNameIndexIsLikeASortedList(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	var index nameIndex
	var model []indexEntry
	check := func(index nameIndex, model []indexEntry) {
		require.Equal(t, len(model), index.size)
		for _, prefix := range []string{"", "0", "1", "25", "999", "x"} {
			want := slices.DeleteFunc(slices.Clone(model), func(e indexEntry) bool { return !strings.HasPrefix(e.name, prefix) })
			require.True(t, slices.Equal(want, slices.Collect(index.withPrefix(prefix))), "prefix %q", prefix)
		}
	}
	for id := range ID(5 * maxRun) {
		e := indexEntry{fmt.Sprint(random.IntN(1000)), id}
		at, _ := slices.BinarySearchFunc(model, e, compareEntries)
		index, model = index.without(e).with(e), slices.Insert(model, at, e)
		check(index, model)
	}
	full, all := index, slices.Clone(model)
	check(newNameIndex(slices.Clone(all)), all)
	for len(model) > 0 {
		at := random.IntN(len(model))
		index = index.without(model[at])
		model = slices.Delete(model, at, at+1)
		check(index, model)
	}
	require.Zero(t, index)
	check(full, all)
}

func TestAChangeCopiesLittleOfALargeNameIndex(t *testing.T) {
	var all []indexEntry
	for id := range ID(100_000) {
		all = append(all, indexEntry{fmt.Sprint(id), id})
	}
	index := newNameIndex(all)
	const changes = 100
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for id := range ID(changes) {
		index = index.with(indexEntry{"5x", id})
	}
	runtime.ReadMemStats(&after)
	require.Less(t, (after.TotalAlloc-before.TotalAlloc)/changes, uint64(64<<10), "the whole index has 2.4 MB")
}
