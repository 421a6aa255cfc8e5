package zpool

import "ringo/memory"

// headEntries of an array are on the heap, so that a small shard takes no frames for its arrays.
const headEntries = 128

// array is a list of numbers whose tail is in the pool's frames.
type array[T ~uint32 | ~uint64] struct {
	head   []T
	frames []memory.HPA
	len    int
}

// at is valid until the array's length changes.
func (a *array[T]) at(p *Pool, i int) *T {
	if i < headEntries {
		return &a.head[i]
	}
	i -= headEntries
	return entryAt[T](p.frames, a.frames[i/perFrame[T]()], i%perFrame[T]())
}

// push fails with memory.ErrNoFrames.
func (a *array[T]) push(p *Pool, x T) error {
	if tail := a.len - headEntries; tail < 0 {
		a.head = append(a.head[:a.len], x)
	} else if tail%perFrame[T]() == 0 {
		f, err := p.takeFrame()
		if err != nil {
			return err
		}
		a.frames = append(a.frames, f)
	}
	*a.at(p, a.len) = x
	a.len++
	return nil
}

// truncate keeps the first n entries.
func (a *array[T]) truncate(p *Pool, n int) {
	keep := (max(n-headEntries, 0) + perFrame[T]() - 1) / perFrame[T]()
	for _, f := range a.frames[keep:] {
		p.giveFrame(f)
	}
	a.frames, a.len = a.frames[:keep], n
}
