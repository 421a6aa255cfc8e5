package main

import (
	"debug/dwarf"
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/boot/entry"
)

// collectorSymbol is where the nucleus wants the addresses by which it limits the collector's workers.
const collectorSymbol = "ringo/nucleus.collector"

// errRuntime: this Go's runtime differs from what the nucleus knows. The image works all the same.
var errRuntime = errors.New("the garbage collector's workers may take CPUs from guests")

// fillCollector writes those addresses into the payload, if it has a nucleus.
func fillCollector(f *elf.File, symbols []elf.Symbol, p *entry.Payload) error {
	if !slices.ContainsFunc(symbols, func(s elf.Symbol) bool { return s.Name == collectorSymbol }) {
		return nil
	}
	find := func(name string) (elf.Symbol, error) {
		i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == name })
		if i < 0 {
			return elf.Symbol{}, fmt.Errorf("no symbol %s", name)
		}
		return symbols[i], nil
	}
	target, _ := find(collectorSymbol)
	marking, err1 := find("runtime.gcBlackenEnabled")
	controller, err2 := find("runtime.gcController")
	offsets, err3 := wordOffsets(f, "runtime.gcController", "dedicatedMarkWorkersNeeded", "idleMarkWorkers")
	if err := errors.Join(err1, err2, err3); err != nil {
		return fmt.Errorf("%w: %w", errRuntime, err)
	}
	words := []uint64{marking.Value, controller.Value + offsets[0], controller.Value + offsets[1]}
	at := target.Value - p.Virt
	if marking.Size != 4 || target.Size != 8*uint64(len(words)) || at+target.Size > uint64(len(p.Data)) {
		return fmt.Errorf("%w: %s or %s has changed", errRuntime, marking.Name, target.Name)
	}
	_, err := binary.Encode(p.Data[at:], binary.LittleEndian, words)
	return err
}

// wordOffsets returns where fields of 64 bits lie in a variable.
func wordOffsets(f *elf.File, variable string, fields ...string) ([]uint64, error) {
	s, err := structOf(f, variable)
	if err != nil {
		return nil, err
	}
	var offsets []uint64
	for _, name := range fields {
		i := slices.IndexFunc(s.Field, func(f *dwarf.StructField) bool { return f.Name == name && f.Type.Size() == 8 })
		if i < 0 {
			return nil, fmt.Errorf("%s has no field %s of 64 bits", variable, name)
		}
		offsets = append(offsets, uint64(s.Field[i].ByteOffset))
	}
	return offsets, nil
}

func structOf(f *elf.File, variable string) (*dwarf.StructType, error) {
	d, err := f.DWARF()
	if err != nil {
		return nil, err
	}
	for r := d.Reader(); ; {
		e, err := r.Next()
		switch {
		case e == nil:
			return nil, errors.Join(fmt.Errorf("the debug information has no struct %s", variable), err)
		case e.Tag == dwarf.TagCompileUnit:
		case e.Tag == dwarf.TagVariable && e.Val(dwarf.AttrName) == variable:
			at, _ := e.Val(dwarf.AttrType).(dwarf.Offset)
			t, _ := d.Type(at) // nil after an error
			if named, ok := t.(*dwarf.TypedefType); ok {
				t = named.Type
			}
			if s, ok := t.(*dwarf.StructType); ok {
				return s, nil
			}
		default:
			r.SkipChildren()
		}
	}
}
