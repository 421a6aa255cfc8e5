package tcp

// ring holds a part of a stream, each byte at its offset modulo the size, which is a power of two.
// It takes memory when it is first written to.
type ring struct {
	size  int64
	bytes []byte
}

// room is the memory from an offset to where the ring wraps.
func (r *ring) room(at int64) []byte {
	if r.bytes == nil {
		r.bytes = make([]byte, r.size)
	}
	return r.bytes[at&(r.size-1):]
}

func (r *ring) put(at int64, p []byte) {
	if n := copy(r.room(at), p); n < len(p) {
		copy(r.bytes, p[n:])
	}
}

// fill lets a function produce the n bytes from an offset on.
func (r *ring) fill(at, n int64, fill func(room []byte)) {
	first := r.room(at)
	if n <= int64(len(first)) {
		fill(first[:n])
		return
	}
	fill(first)
	fill(r.bytes[:n-int64(len(first))])
}

// view returns the bytes between two offsets; the second part is empty unless they wrap.
func (r *ring) view(from, to int64) (a, b []byte) {
	if from == to {
		return nil, nil
	}
	i := from & (r.size - 1)
	n := min(to-from, r.size-i)
	return r.bytes[i : i+n], r.bytes[:to-from-n]
}

// resize keeps the bytes between two offsets. Views of them stay as they are.
func (r *ring) resize(size, from, to int64) {
	a, b := r.view(from, to)
	*r = ring{size: size}
	if from != to {
		r.put(from, a)
		r.put(from+int64(len(a)), b)
	}
}
