package state

import (
	"hash/maphash"
	"iter"
	"slices"
)

// unitSums has a hash of each unit of a text. The hashes never leave the memory.
type unitSums []uint64

// unitSeed is random, so that nobody can choose a text whose change would be skipped.
var unitSeed = maphash.MakeSeed()

// sumUnits hashes a text that consists of whole units.
func sumUnits(text []byte) unitSums {
	sums := make(unitSums, 0, len(text)/unit)
	for one := range slices.Chunk(text, unit) {
		sums = append(sums, maphash.Bytes(unitSeed, one))
	}
	return sums
}

// differences yields the start and the end, in bytes, of each run of units that an old text does not have.
func (s unitSums) differences(old unitSums) iter.Seq2[int, int] {
	same := func(i int) bool { return i < len(old) && s[i] == old[i] }
	return func(yield func(int, int) bool) {
		for i := 0; i < len(s); i++ {
			from := i
			for i < len(s) && !same(i) {
				i++
			}
			if i > from && !yield(from*unit, i*unit) {
				return
			}
		}
	}
}
