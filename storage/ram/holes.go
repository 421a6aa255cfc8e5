package ram

// NextData implements block.Disk. A range ends with its chunk at the latest.
func (d *Sparse) NextData(at uint64) (start, length uint64) {
	for size := d.info.Size; at < size; {
		end := min((at/chunkSize+1)*chunkSize, size)
		if start, length = d.dataIn(at, end); length > 0 {
			return start, length
		}
		at = end
	}
	return d.info.Size, 0
}

// dataIn finds the first data in a range within one chunk.
func (d *Sparse) dataIn(at, end uint64) (start, length uint64) {
	if d.closed.Load() {
		return at, end - at
	}
	base := (uint64(len(d.base)) + page - 1) / page * page
	c := d.chunks[at/chunkSize].Load()
	if c == nil {
		return at, max(at, min(base, end)) - at
	}
	c.mu.RLock()
	defer c.mu.RUnlock()
	data := func(at uint64) bool {
		f := c.frames[at%chunkSize/page]
		return f > zeroes || f == 0 && at < base
	}
	for at < end && !data(at) {
		at = (at/page + 1) * page
	}
	start = min(at, end)
	for at < end && data(at) {
		at = (at/page + 1) * page
	}
	return start, min(at, end) - start
}
