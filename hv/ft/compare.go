package ft

// lineSize is the unit in which a page's changes are sent: a cache line.
const lineSize = pageSize / 64

// compareLines returns a bit for each line in which a and b differ. They have the same length, which is at most a page.
func compareLines(a, b []byte) (changed uint64) {
	if len(a) == pageSize && hasAVX2 {
		return compareAVX2((*page)(a), (*page)(b))
	}
	for at := 0; at < len(a); at += lineSize {
		if end := min(at+lineSize, len(a)); string(a[at:end]) != string(b[at:end]) {
			changed |= 1 << (at / lineSize)
		}
	}
	return changed
}
