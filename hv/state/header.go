package state

import (
	"time"

	"ringo/snapshot"
	"ringo/vcpu"
)

// The schemas of the header.
var (
	SchemaVM  = snapshot.Schema{Name: "vm", Version: 2}
	SchemaVM1 = snapshot.Schema{Name: "vm", Version: 1} // says nothing of the processor
)

// Header is the state that belongs to no vCPU or device. Version 1 ends after the clock.
type Header struct {
	Machine   string
	Memory    uint64
	VCPUs     uint32
	DebugExit bool
	TSCHz     uint64
	Clock     time.Duration
	TSCBound  string            // why the guest needs the same TSC frequency, "" if it does not
	CPUID     []vcpu.CPUIDEntry // of vCPU 0; nil in version 1
}

// Encode writes the header as SchemaVM.
func (h *Header) Encode(e *snapshot.Encoder) error {
	e.String("machine", h.Machine)
	e.Uint64("memory", h.Memory)
	e.Uint32("vcpus", h.VCPUs)
	e.Bool("debug-exit", h.DebugExit)
	e.Uint64("tsc-hz", h.TSCHz)
	e.Int64("clock-ns", int64(h.Clock))
	e.String("tsc-bound", h.TSCBound)
	saveCPUID(e, h.CPUID)
	return e.Err()
}

// DecodeHeader reads a header of either version.
func DecodeHeader(from snapshot.Schema, d *snapshot.Decoder) (*Header, error) {
	if from != SchemaVM1 {
		if err := from.Require(SchemaVM); err != nil {
			return nil, err
		}
	}
	const longName, longReason = 64, 256
	h := &Header{
		Machine: d.String("machine", longName), Memory: d.Uint64("memory"), VCPUs: d.Uint32("vcpus"),
		DebugExit: d.Bool("debug-exit"), TSCHz: d.Uint64("tsc-hz"), Clock: time.Duration(d.Int64("clock-ns")),
	}
	if from == SchemaVM1 {
		h.TSCBound = "the snapshot is of a build that did not look at what the guest's clocks are made of"
		return h, d.Done()
	}
	h.TSCBound = d.String("tsc-bound", longReason)
	h.CPUID = restoreCPUID(d)
	return h, d.Done()
}

// cpuidWords is the number of words that an entry of CPUID's table is saved in.
const cpuidWords = 7

func saveCPUID(e *snapshot.Encoder, table []vcpu.CPUIDEntry) {
	words := make([]uint32, 0, cpuidWords*vcpu.CPUIDEntries)
	for _, t := range table {
		words = append(words, t.Leaf, t.Subleaf, t.Match, t.EAX, t.EBX, t.ECX, t.EDX)
	}
	e.Uint32("cpuid-entries", uint32(len(table)))
	e.Uint32s("cpuid", words)
}

func restoreCPUID(d *snapshot.Decoder) []vcpu.CPUIDEntry {
	n := d.Uint32("cpuid-entries")
	if n > vcpu.CPUIDEntries {
		d.Refuse("cpuid-entries", "%d; a vCPU has at most %d", n, vcpu.CPUIDEntries)
		return nil
	}
	words := make([]uint32, cpuidWords*n)
	d.Uint32s("cpuid", words)
	table := make([]vcpu.CPUIDEntry, n)
	for i := range table {
		w := words[cpuidWords*i:]
		table[i] = vcpu.CPUIDEntry{Leaf: w[0], Subleaf: w[1], Match: w[2], EAX: w[3], EBX: w[4], ECX: w[5], EDX: w[6]}
	}
	return table
}
