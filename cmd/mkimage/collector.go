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

// collectorSymbol names the nucleus's variable for the runtime addresses by
// which it recognizes and limits the garbage collector's workers.
const collectorSymbol = "ringo/nucleus.collector"

// errRuntime: this Go's runtime differs from what the nucleus knows. The image works all the same.
var errRuntime = errors.New("the garbage collector's workers may take CPUs from guests")

// fillCollector writes the garbage collector's addresses into the payload, if
// the payload has a nucleus.
func fillCollector(f *elf.File, symbols []elf.Symbol, p *entry.Payload) error {
	if !slices.ContainsFunc(symbols, func(s elf.Symbol) bool { return s.Name == collectorSymbol }) {
		return nil
	}
	types, err := f.DWARF()
	if err != nil {
		return fmt.Errorf("%w: %w", errRuntime, err)
	}
	r := runtimeLayout{types: types, symbols: symbols}
	const fsBaseInTLS = 8 // the runtime's settls points FS.base just past the slot of g
	controller := r.symbol("runtime.gcController").Value
	target, marking := r.symbol(collectorSymbol), r.symbol("runtime.gcBlackenEnabled")
	fsBase := r.offset("runtime.m0", "tls", 48) + fsBaseInTLS
	words := []uint64{
		marking.Value,
		controller + r.offset("runtime.gcController", "dedicatedMarkWorkersNeeded", 8),
		controller + r.offset("runtime.gcController", "idleMarkWorkers", 8),
		r.symbol("runtime.sched").Value + r.offset("runtime.sched", "gcwaiting", 1),
		r.offset("runtime.m0", "curg", 8) - fsBase,
		r.offset("runtime.m0", "locks", 4) - fsBase,
		r.offset("runtime.g0", "startpc", 8),
		r.symbol("runtime.gcBgMarkStartWorkers.gowrap1").Value,
		r.symbol("runtime.gcenable.gowrap1").Value,
		r.symbol("runtime.gcenable.gowrap2").Value,
	}
	if r.err != nil {
		return fmt.Errorf("%w: %w", errRuntime, r.err)
	}
	at := target.Value - p.Virt
	if marking.Size != 4 || target.Size != 8*uint64(len(words)) || at+target.Size > uint64(len(p.Data)) {
		return fmt.Errorf("%w: %s or %s has changed", errRuntime, marking.Name, target.Name)
	}
	_, err = binary.Encode(p.Data[at:], binary.LittleEndian, words)
	return err
}

// runtimeLayout looks up the runtime's variables and fields in the image. err
// collects the ones that are missing.
type runtimeLayout struct {
	types   *dwarf.Data
	symbols []elf.Symbol
	err     error
}

func (r *runtimeLayout) symbol(name string) elf.Symbol {
	s, err := findSymbol(r.symbols, name)
	r.err = errors.Join(r.err, err)
	return s
}

// offset returns the offset of a field in a struct variable. It records an
// error unless the field exists and has the given size.
func (r *runtimeLayout) offset(variable, field string, size int64) uint64 {
	s, err := structOf(r.types, variable)
	if err == nil {
		for _, f := range s.Field {
			if f.Name == field && f.Type.Size() == size {
				return uint64(f.ByteOffset)
			}
		}
		err = fmt.Errorf("%s has no field %s of %d bytes", variable, field, size)
	}
	r.err = errors.Join(r.err, err)
	return 0
}

func structOf(d *dwarf.Data, variable string) (*dwarf.StructType, error) {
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
