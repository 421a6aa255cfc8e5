package devices

import "ringo/snapshot"

// Fields visits the scalars of a device's state in their order, to save or to restore them.
type Fields struct {
	Encoder *snapshot.Encoder // nil to restore
	Decoder *snapshot.Decoder
}

// Visit saves or restores v, which points to a bool or an unsigned integer of a fixed size.
func (f Fields) Visit(name string, v any) {
	e, d := f.Encoder, f.Decoder
	switch v := v.(type) {
	case *bool:
		visit(f, name, v, e.Bool, d.Bool)
	case *uint8:
		visit(f, name, v, e.Uint8, d.Uint8)
	case *uint16:
		visit(f, name, v, e.Uint16, d.Uint16)
	case *uint32:
		visit(f, name, v, e.Uint32, d.Uint32)
	default:
		visit(f, name, v.(*uint64), e.Uint64, d.Uint64)
	}
}

func visit[T any](f Fields, name string, v *T, save func(string, T), restore func(string) T) {
	if f.Encoder != nil {
		save(name, *v)
	} else {
		*v = restore(name)
	}
}

// Bytes saves or restores bytes of a fixed number.
func (f Fields) Bytes(name string, p []byte) {
	if f.Encoder != nil {
		f.Encoder.Bytes(name, p)
	} else if n := copy(p, f.Decoder.Bytes(name, len(p))); n != len(p) {
		f.Decoder.Refuse(name, "%d bytes, want %d", n, len(p))
	}
}

// Uint64s saves or restores words of a fixed number.
func (f Fields) Uint64s(name string, v []uint64) {
	if f.Encoder != nil {
		f.Encoder.Uint64s(name, v)
	} else {
		f.Decoder.Uint64s(name, v)
	}
}
