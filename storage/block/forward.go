package block

// Forward is the base of a layer that leaves offsets and content as they are. It passes all methods of Disk on to
// the disk below, except Submit and Close, which each layer has to decide on.
//
// A layer that holds requests back, or sends other requests in their place, also needs an Abort of its own. A layer
// that moves or changes data must not embed Forward, since the holes of the disk below are not its own.
type Forward struct{ Below Disk }

// Info implements Disk.
func (f Forward) Info() Info { return f.Below.Info() }

// Abort implements Disk.
func (f Forward) Abort(mine func(*Request) bool) { f.Below.Abort(mine) }

// NextData implements Disk.
func (f Forward) NextData(at uint64) (start, length uint64) { return f.Below.NextData(at) }

// OnResize implements Disk.
func (f Forward) OnResize(changed func()) { f.Below.OnResize(changed) }

// AllData returns the result of NextData for a disk that knows no holes: everything from at on may hold data.
func AllData(d Disk, at uint64) (start, length uint64) {
	size := d.Info().Size
	start = min(at, size)
	return start, size - start
}
