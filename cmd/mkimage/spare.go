package main

import (
	"debug/elf"
	"slices"

	"ringo/boot/entry"
)

// spare is a variable of Go's standard library, 32 MiB large, with which it measures
// the processor for entropy when GODEBUG=fips140=on. The linker puts the largest
// variables last, so the image can end before it: its memory is the machine's then, and
// who would touch it meets an unmapped page.
const spare = "crypto/internal/fips140/drbg.memory"

// lazyMasks is where the runtime notes the pointer masks that it builds on demand. From Go 1.27 on, the linker puts it
// behind all variables.
const lazyMasks = "runtime.gcmask.*"

// trim gives the end of the image without spare, if only lazyMasks follows it. Those then need the segment rest, which
// lies beyond the image. Its size is 0 otherwise.
func trim(symbols []elf.Symbol, end uint64) (newEnd uint64, rest entry.Segment) {
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == spare && s.Size > 0 })
	if i < 0 {
		return end, rest
	}
	start, behind := symbols[i].Value, symbols[i].Value+symbols[i].Size
	if behind == end {
		return start, rest
	}
	if !slices.ContainsFunc(symbols, func(s elf.Symbol) bool { return s.Name == lazyMasks && s.Value == behind }) {
		return end, rest
	}
	return start, entry.Segment{Virt: behind, Size: end - behind, Flags: entry.SegmentR | entry.SegmentW}
}
