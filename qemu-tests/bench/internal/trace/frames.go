package trace

import (
	"cmp"
	"debug/dwarf"
	"debug/elf"
	"errors"
	"fmt"
	"io"
	"slices"
	"sort"
)

// Frame is a function, and the line in it that an address belongs to.
type Frame struct {
	Function string
	Line     int
	Start    int // the function's first line
}

// Source knows the lines of a program.
type Source struct {
	functions []function // by their addresses
	units     []unit
}

// function is one with its own code.
type function struct {
	low, high uint64
	frame     Frame
	unit      int
	inlined   []inlined // the outer ones first
}

// inlined is code of a function that stands in another one's.
type inlined struct {
	ranges [][2]uint64
	origin dwarf.Offset
	frame  Frame
	call   int // the line that it was called from
}

// unit is a package's line table, read when it is first asked for.
type unit struct {
	entry *dwarf.Entry
	data  *dwarf.Data
	lines []dwarf.LineEntry
}

// ReadSource reads a program's debug information.
func ReadSource(program string) (*Source, error) {
	f, err := elf.Open(program)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	d, err := f.DWARF()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", program, err)
	}
	s := &Source{}
	names := map[dwarf.Offset]Frame{}
	for r := d.Reader(); ; {
		e, err := r.Next()
		if err != nil {
			return nil, fmt.Errorf("%s: %w", program, err)
		}
		if e == nil {
			break
		}
		if err := s.add(d, e, names); err != nil {
			return nil, fmt.Errorf("%s: %w", program, err)
		}
	}
	for i := range s.functions {
		for j := range s.functions[i].inlined {
			in := &s.functions[i].inlined[j]
			in.frame = names[in.origin]
		}
	}
	slices.SortFunc(s.functions, func(a, b function) int { return cmp.Compare(a.low, b.low) })
	return s, nil
}

// add records a DWARF entry. The entries inside a function follow the
// function's own entry.
func (s *Source) add(d *dwarf.Data, e *dwarf.Entry, names map[dwarf.Offset]Frame) error {
	number := func(a dwarf.Attr) int {
		n, _ := e.Val(a).(int64)
		return int(n)
	}
	switch e.Tag {
	case dwarf.TagCompileUnit:
		s.units = append(s.units, unit{entry: e, data: d})
	case dwarf.TagSubprogram:
		name, _ := e.Val(dwarf.AttrName).(string)
		frame := Frame{Function: name, Start: number(dwarf.AttrDeclLine)}
		names[e.Offset] = frame
		if origin, ok := e.Val(dwarf.AttrAbstractOrigin).(dwarf.Offset); ok {
			frame = names[origin]
		}
		ranges, err := d.Ranges(e)
		if err != nil {
			return err
		}
		if len(ranges) == 1 {
			s.functions = append(s.functions, function{low: ranges[0][0], high: ranges[0][1], frame: frame, unit: len(s.units) - 1})
		}
	case dwarf.TagInlinedSubroutine:
		ranges, err := d.Ranges(e)
		if err != nil {
			return err
		}
		origin, _ := e.Val(dwarf.AttrAbstractOrigin).(dwarf.Offset)
		if n := len(s.functions); n > 0 {
			f := &s.functions[n-1]
			f.inlined = append(f.inlined, inlined{ranges: ranges, origin: origin, call: number(dwarf.AttrCallLine)})
		}
	}
	return nil
}

// Begins says whether a function begins at an address.
func (s *Source) Begins(pc uint64) bool {
	f := s.at(pc)
	return f != nil && f.low == pc
}

func (s *Source) at(pc uint64) *function {
	i := sort.Search(len(s.functions), func(i int) bool { return s.functions[i].low > pc })
	if i == 0 || pc >= s.functions[i-1].high {
		return nil
	}
	return &s.functions[i-1]
}

// Frames are the functions that the code at an address stands for, the innermost first.
func (s *Source) Frames(pc uint64) ([]Frame, error) {
	f := s.at(pc)
	if f == nil {
		return nil, nil
	}
	frames := []Frame{f.frame}
	for _, in := range f.inlined {
		if slices.ContainsFunc(in.ranges, func(r [2]uint64) bool { return r[0] <= pc && pc < r[1] }) {
			frames[len(frames)-1].Line = in.call
			frames = append(frames, in.frame)
		}
	}
	line, err := s.units[f.unit].line(pc)
	frames[len(frames)-1].Line = line
	slices.Reverse(frames)
	return frames, err
}

// line finds the line of an address.
func (u *unit) line(pc uint64) (int, error) {
	if u.lines == nil {
		r, err := u.data.LineReader(u.entry)
		if err != nil || r == nil {
			return 0, err
		}
		for {
			var e dwarf.LineEntry
			if err := r.Next(&e); errors.Is(err, io.EOF) {
				break
			} else if err != nil {
				return 0, err
			}
			u.lines = append(u.lines, e)
		}
		slices.SortStableFunc(u.lines, func(a, b dwarf.LineEntry) int { return cmp.Compare(a.Address, b.Address) })
	}
	i := sort.Search(len(u.lines), func(i int) bool { return u.lines[i].Address > pc })
	if i == 0 {
		return 0, nil
	}
	return u.lines[i-1].Line, nil
}
