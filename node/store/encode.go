package store

import (
	"bytes"
	"maps"
	"math/bits"
	"slices"
	"strconv"
	"sync"

	"go.yaml.in/yaml/v4"
)

// encoder keeps the buffers and encoded texts of one write of the record for the next.
type encoder struct {
	out          []byte
	bundle, node literal
}

// encoders is a sync.Pool so that an idle node frees the encoders' buffers.
var encoders = sync.Pool{New: func() any { return new(encoder) }}

// encode serializes the record without reusing anything.
func (r record) encode(bundle, node, tables []byte) ([]byte, error) {
	return new(encoder).encode(r, bundle, pieces{node}, tables)
}

// encode serializes a record with the texts for Bundle, Node and Tables. The long values do not go through the YAML
// library, which is slow for them: each change of a VM, and each TPM command that changes NV memory, rewrites
// the record. The result is valid until the next call.
func (e *encoder) encode(r record, bundle []byte, node pieces, tables []byte) ([]byte, error) {
	const line = 80 // of ids, or of nvram without the base64
	texts := len(bundle) + node.size()
	size := int(r.NVRAM.size()) + line*(len(r.NVRAM)+r.IDs.Len()) + texts + texts/4 + len(tables) + 4096
	step := 1 << bits.Len(uint(size/16))
	out := slices.Grow(e.out[:0], size+2*step)
	if r.PoolSecrets != "" {
		out = append(strconv.AppendQuote(append(out, "pool-secrets: "...), r.PoolSecrets), '\n')
		r.PoolSecrets = ""
	}
	out = appendTables(out, tables, step)
	if len(r.NVRAM) > 0 {
		out = append(out, "nvram:\n"...)
	}
	for _, vm := range slices.Sorted(maps.Keys(r.NVRAM)) {
		out = strconv.AppendQuote(append(out, "  "...), vm)
		out = append(append(append(out, `: "`...), r.NVRAM[vm]...), "\"\n"...)
	}
	r.NVRAM = nil
	out = r.IDs.appendTo(out, step)
	r.IDs = Identities{}
	out, r.Bundle = e.bundle.appendTo(out, "bundle", pieces{bundle})
	out, r.Node = e.node.appendTo(out, "node", node)
	rest, err := yaml.Dump(r, yaml.WithLineWidth(-1))
	e.out = append(out, rest...)
	return e.out, err
}

// appendTables appends the key of the sealed tables, padded with spaces to a multiple of step. The disk writes only
// the units that have changed. The tables come early, so that a change of the settings does not move them. The padding
// lets them grow without moving the settings.
func appendTables(out, tables []byte, step int) []byte {
	if len(tables) == 0 {
		return out
	}
	out = append(append(append(out, `tables: "`...), tables...), '"')
	return endPaddedLine(out, len(tables), step)
}

// endPaddedLine ends a line with as many spaces as round a length up to a multiple of step.
func endPaddedLine(out []byte, length, step int) []byte {
	out = append(out, bytes.Repeat([]byte(" "), step-length%step)...)
	return append(out, '\n')
}
