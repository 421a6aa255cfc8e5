package main

import (
	"debug/elf"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"ringo/internal/panics"
)

// errNoHook says that this Go ends a program in another way than package panics knows. The image works all the same.
var errNoHook = errors.New("a panic in a timer or a library of management ends the machine")

// A near call is its opcode and a 32-bit distance from its end.
const (
	opCall   = 0xe8
	callSize = 5
)

// redirect applies panics.Redirections to a program's code, which begins at the address base. It changes all calls or
// none. A program that does not contain panics is left alone.
func redirect(code []byte, base uint64, symbols []elf.Symbol) error {
	if _, err := findSymbol(symbols, panics.Redirections[0].To); err != nil {
		return nil
	}
	targets := map[uint64]uint64{} // by the address of the call
	for _, r := range panics.Redirections {
		in, err1 := findSymbol(symbols, r.In)
		from, err2 := findSymbol(symbols, r.From)
		to, err3 := findSymbol(symbols, r.To)
		if err := errors.Join(err1, err2, err3); err != nil {
			return fmt.Errorf("%w: %w", errNoHook, err)
		}
		calls := findCalls(code[in.Value-base:][:in.Size], in.Value, from.Value)
		if len(calls) != 1 {
			return fmt.Errorf("%w: %s has %d calls of %s", errNoHook, r.In, len(calls), r.From)
		}
		targets[calls[0]] = to.Value
	}
	for call, target := range targets {
		binary.LittleEndian.PutUint32(code[call-base+1:], uint32(target-call-callSize))
	}
	return nil
}

// findCalls returns the addresses at which a function, which begins at start, calls target.
func findCalls(function []byte, start, target uint64) (calls []uint64) {
	for i := 0; i+callSize <= len(function); i++ {
		at := start + uint64(i)
		if function[i] == opCall && binary.LittleEndian.Uint32(function[i+1:]) == uint32(target-at-callSize) {
			calls = append(calls, at)
		}
	}
	return calls
}

func findSymbol(symbols []elf.Symbol, name string) (elf.Symbol, error) {
	i := slices.IndexFunc(symbols, func(s elf.Symbol) bool { return s.Name == name })
	if i < 0 {
		return elf.Symbol{}, fmt.Errorf("no symbol %s", name)
	}
	return symbols[i], nil
}
