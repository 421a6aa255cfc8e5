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

// releases runs those of VMs' volumes. Without quorum they end in the background. A VM closes its disks
// one by one within a time limit, so it must not wait for each.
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

// releaseSoon is release for a VM, whose disk is closed.
func (o *owned) releaseSoon() { o.manager.releases.run(o.holder, o.release) }

// releaseSoon is release for a VM's CD, read-only disk or template.
func (r *shared) releaseSoon() { r.manager.releases.run(anyReader, r.release) }
