package block

// Sparse is a Disk that knows where its holes are.
type Sparse interface {
	// NextData returns the first range from at on that may hold data. All between at and start
	// reads as zeroes, as far as requests had completed when it was called. The range may hold
	// zeroes too, and more data may follow it without a hole. After the last data, start is the
	// size of the disk and length is 0. Both are multiples of the sector if at is one.
	//
	// It may wait for the medium. A range whose state cannot be determined counts as data, so that
	// a read reports the error.
	NextData(at uint64) (start, length uint64)
}

// NextData calls Sparse.NextData. Any other disk is data from end to end.
func NextData(d Disk, at uint64) (start, length uint64) {
	if s, ok := d.(Sparse); ok {
		return s.NextData(at)
	}
	size := d.Info().Size
	start = min(at, size)
	return start, size - start
}
