package replicated

import (
	"bytes"
	"compress/flate"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
)

// packedMagic begins a packed text. docs/internals/replicated-state.md describes the format.
const packedMagic = "RINGOTB1"

// The flags of a packed entry.
const (
	flagValue = 1 << iota
	flagRecord
)

var errCutShort = errors.New("an entry is cut short")

func isPacked(text []byte) bool { return bytes.HasPrefix(text, []byte(packedMagic)) }

func appendEntry(out []byte, e *Entry) []byte {
	var flags int64
	if e.Value != nil {
		flags |= flagValue
	}
	if e.Record {
		flags |= flagRecord
	}
	for _, n := range []int64{flags, e.Stamp, e.Amends} {
		out = binary.AppendVarint(out, n)
	}
	for _, s := range []string{e.Node, e.Table, e.Name} {
		out = append(binary.AppendVarint(out, int64(len(s))), s...)
	}
	return append(binary.AppendVarint(out, int64(len(e.Value))), e.Value...)
}

// pack returns a text with compressed entries. appendEntry adds later changes to it.
func pack(all []*Entry, horizon int64) []byte {
	var compressed bytes.Buffer
	w, _ := flate.NewWriter(&compressed, flate.DefaultCompression) // the level is valid
	var one []byte
	for _, e := range all {
		one = appendEntry(one[:0], e)
		_, _ = w.Write(one) // a buffer takes everything
	}
	_ = w.Close()
	text := binary.AppendVarint([]byte(packedMagic), horizon)
	text = binary.AppendVarint(text, int64(compressed.Len()))
	return append(text, compressed.Bytes()...)
}

// decodeText returns the entries of a packed or a classic text. A name may have several.
func decodeText(text []byte) (all []Entry, horizon int64, err error) {
	if len(text) == 0 {
		return nil, 0, nil
	}
	if !isPacked(text) {
		err = json.Unmarshal(text, &all)
		return all, 0, err
	}
	outer := reader{rest: text[len(packedMagic):]}
	horizon = outer.number()
	plain, err := io.ReadAll(flate.NewReader(bytes.NewReader(outer.field())))
	inner := reader{rest: plain}
	all = append(inner.entries(), outer.entries()...)
	if err := errors.Join(err, inner.err, outer.err); err != nil {
		return nil, 0, fmt.Errorf("the stored tables are damaged: %w", err)
	}
	return all, horizon, nil
}

// reader takes the parts of a packed text. After an error it returns zeroes.
type reader struct {
	rest []byte
	err  error
}

func (r *reader) fail() { r.rest, r.err = nil, errCutShort }

func (r *reader) number() int64 {
	n, length := binary.Varint(r.rest)
	if length <= 0 {
		r.fail()
		return 0
	}
	r.rest = r.rest[length:]
	return n
}

func (r *reader) field() []byte {
	length := r.number()
	if length < 0 || length > int64(len(r.rest)) {
		r.fail()
		return nil
	}
	field := r.rest[:length]
	r.rest = r.rest[length:]
	return field
}

func (r *reader) entries() (all []Entry) {
	for len(r.rest) > 0 {
		flags := r.number()
		e := Entry{Record: flags&flagRecord != 0}
		e.Stamp = r.number()
		e.Amends = r.number()
		e.Node = string(r.field())
		e.Table = string(r.field())
		e.Name = string(r.field())
		value := r.field()
		if flags&flagValue != 0 {
			e.Value = append([]byte{}, value...)
		}
		all = append(all, e)
	}
	return all
}
