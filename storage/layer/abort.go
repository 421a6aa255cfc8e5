package layer

import "ringo/storage/block"

// Abort aborts, on a disk below, the parts of the requests that mine selects. A
// Worker's own I/O continues: it changes more than one request's data.
func (g *Gate) Abort(below block.Disk, mine func(*block.Request) bool) {
	if below == nil { // such as the base of a volume that has none
		return
	}
	below.Abort(func(part *block.Request) bool {
		j, ok := part.Done.(*Job)
		return ok && j.gate == g && mine(j.request)
	})
}
