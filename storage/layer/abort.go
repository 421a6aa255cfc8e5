package layer

import "ringo/storage/block"

// Abort aborts, on a disk below, the parts of the requests that mine selects (block.Aborter). A
// Worker's own I/O continues: it changes more than one request's data.
func (g *Gate) Abort(below block.Disk, mine func(*block.Request) bool) {
	a, ok := below.(block.Aborter)
	if !ok {
		return
	}
	a.Abort(func(part *block.Request) bool {
		j, ok := part.Done.(*Job)
		return ok && j.gate == g && mine(j.request)
	})
}
