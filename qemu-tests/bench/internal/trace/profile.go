package trace

import (
	"debug/elf"
	"fmt"
	"io"
	"slices"
	"sort"
)

// Profile is where the instructions of a log went.
type Profile struct {
	Host, Guest int
	Exits       int
	Functions   []Function // of the host, the dearest first
}

// Function is a function with the instructions that it has executed itself.
type Function struct {
	Name         string
	Instructions int
}

// ProfileQEMU counts the instructions of a log of QEMU by function.
func ProfileQEMU(log io.Reader, name func(pc uint64) string) (Profile, error) {
	var c profiler
	err := readQEMU(log, func(s step) { c.add(s, 1) })
	return c.byFunction(name), err
}

// profiler adds up executed instructions.
type profiler struct {
	totals  Profile
	at      map[uint64]int // of the host
	inGuest bool
}

// add counts n instructions at the address of s.
func (c *profiler) add(s step, n int) {
	if c.at == nil {
		c.at = map[uint64]int{}
	}
	if s.guest {
		c.totals.Guest += n
	} else {
		c.totals.Host += n
		c.at[s.pc] += n
		if c.inGuest {
			c.totals.Exits++
		}
	}
	c.inGuest = s.guest
}

func (c *profiler) byFunction(name func(pc uint64) string) Profile {
	p := c.totals
	all := map[string]int{}
	for pc, n := range c.at {
		all[name(pc)] += n
	}
	for f, n := range all {
		p.Functions = append(p.Functions, Function{f, n})
	}
	slices.SortFunc(p.Functions, func(a, b Function) int { return b.Instructions - a.Instructions })
	return p
}

// Names reads a program's symbols, and returns a function that maps an address
// to the name of the function that contains it.
func Names(program string) (func(pc uint64) string, error) {
	f, err := elf.Open(program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	symbols, err := f.Symbols()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	symbols = slices.DeleteFunc(symbols, func(s elf.Symbol) bool { return elf.ST_TYPE(s.Info) != elf.STT_FUNC })
	slices.SortFunc(symbols, func(a, b elf.Symbol) int {
		if a.Value < b.Value {
			return -1
		}
		return 1
	})
	return func(pc uint64) string {
		i := sort.Search(len(symbols), func(i int) bool { return symbols[i].Value > pc })
		if i == 0 {
			return fmt.Sprintf("%#x", pc)
		}
		return symbols[i-1].Name
	}, nil
}
