package clusterpool

import (
	"sync"
	"time"

	"ringo/storage/catalog"
)

// releaseWait is how long a VM that stops waits until a volume is given up.
const releaseWait = 2 * time.Second

// anyReader stands for the holder of a volume that is open for reading. Its release is only a commit, so all
// others would wait as long as it does.
var anyReader catalog.Holder

// releases runs the releases of VMs' volumes. Without quorum they finish in the background. A VM closes its disks one
// by one within a time limit, so it must not wait for each.
type releases struct {
	overdue sync.Map // has the holders of the releases that have outlasted releaseWait
}

// run waits for a release, unless one is overdue that may be of the same VM.
func (r *releases) run(holder catalog.Holder, release func()) {
	released := make(chan struct{})
	go func() {
		defer close(released)
		release()
	}()
	for late := range r.overdue.Range {
		if late == holder || late == anyReader || holder == anyReader {
			return
		}
	}
	select {
	case <-released:
	case <-time.After(releaseWait):
		r.overdue.Store(holder, nil)
		go func() {
			<-released
			r.overdue.Delete(holder)
		}()
	}
}

// releaseSoon releases a volume whose VM has closed its disk. It waits only briefly; see releases.
func (o *owned) releaseSoon() { o.manager.releases.run(o.holder, o.release) }

// releaseSoon releases a VM's CD, read-only disk or template. It waits only briefly; see releases.
func (r *shared) releaseSoon() { r.manager.releases.run(anyReader, r.release) }
