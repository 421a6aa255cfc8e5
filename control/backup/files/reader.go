package files

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"ringo/api/errcode"
	"ringo/control/fault"
	"ringo/internal/fileproto"
	"ringo/internal/oplock"
	"ringo/internal/panics"
	"ringo/memory/budget"
	"ringo/node/filevm"
	"ringo/node/log"
	"ringo/storage/overlay"
)

const (
	// overlayHeap is the most that a helper may write to its disks. It is taken as the helper writes. The largest journal of
	// ext4 has 1 GiB, but only its few unfinished transactions are replayed.
	overlayHeap = 256 << 20
	// startLimit is how long a helper may take to mount the file systems.
	startLimit = 10 * time.Minute
)

var errClosed = errcode.Conflict.New("the helper VM that reads the files has been closed", "repeat the request")

// reader is a source with its helper.
type reader struct {
	manager *Manager
	source  *source

	// The manager's mu guards these.
	requests int
	idle     *time.Timer

	// life ends when the reader is closed, or its helper has failed.
	life context.Context
	stop context.CancelCauseFunc
	// ready is closed when the helper has mounted the file systems, or life has ended.
	ready   chan struct{}
	started atomic.Bool
	// closed is closed when the reader has released all that it can.
	closed chan struct{}

	turn     oplock.Mutex // guards what follows; it is held while disks are opened and closed
	users    int          // of the open disks: the requests, and the helper's start
	open     *openDisks   // nil while nobody uses a snapshot
	overlays []*overlay.Disk
	helper   Helper

	mu       sync.Mutex // guards what follows
	warnings []string
	// diskError is the last error of a read from the source. blind says that one came before the helper was ready, which
	// may therefore have missed a partition or a file system.
	diskError error
	blind     bool
}

func newReader(m *Manager, s *source) *reader {
	r := &reader{manager: m, source: s, ready: make(chan struct{}), closed: make(chan struct{})}
	r.life, r.stop = context.WithCancelCause(context.Background())
	return r
}

// runs reports whether the reader has a helper that has not failed.
func (r *reader) runs() bool { return r.started.Load() && r.life.Err() == nil }

// isUnfit reports whether a new helper may do better. The target may have been away only for a moment.
//
// The damage of a backup stays, and would cost each request a new helper. So that counts as fit.
func (r *reader) isUnfit() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.life.Err() != nil || r.blind && !isDamage(r.diskError)
}

// begin opens the disks and starts the helper, as far as that has not happened. After success the caller calls end.
func (r *reader) begin(ctx context.Context) error {
	r.turn.Lock()
	defer r.turn.Unlock()
	if r.life.Err() != nil {
		return context.Cause(r.life)
	}
	if err := r.attach(ctx); err != nil {
		return err
	}
	if r.helper == nil {
		if err := r.start(ctx); err != nil {
			r.detach()
			return err
		}
	}
	r.users++
	return nil
}

// end closes the disks of a snapshot after their last user.
func (r *reader) end() {
	r.turn.Lock()
	defer r.turn.Unlock()
	r.users--
	if r.users == 0 && r.source.backup == nil {
		r.detach()
	}
}

// attach opens the disks, and lays the overlays over them. The caller holds turn.
func (r *reader) attach(ctx context.Context) error {
	if r.open != nil {
		return nil
	}
	open, err := r.source.open(ctx)
	if err != nil {
		return err
	}
	if r.overlays == nil {
		account := budget.Capped(r.manager.Heap, overlayHeap)
		for _, d := range open.disks {
			r.overlays = append(r.overlays, overlay.New(d.Info(), account, r.noteDiskError))
		}
		r.setWarnings(open.warnings())
	}
	if !slices.EqualFunc(open.disks, r.overlays, func(d filevm.Disk, o *overlay.Disk) bool { return d.Info().Size == o.Info().Size }) {
		changed := errcode.Conflict.New("a read-only disk of the VM has changed", "repeat the request")
		r.stop(changed)
		return errors.Join(changed, open.close())
	}
	r.open = open
	for i, d := range open.disks {
		r.overlays[i].Attach(d.Disk)
	}
	return nil
}

// detach closes the disks. The caller holds turn.
func (r *reader) detach() {
	if r.open == nil {
		return
	}
	for _, o := range r.overlays {
		o.Detach()
	}
	if err := r.open.close(); err != nil {
		r.warn("its disks do not close", err)
	}
	r.open = nil
}

// start boots the helper. It uses the disks until it is ready, also if the request that has started it leaves. The caller
// holds turn.
func (r *reader) start(ctx context.Context) error {
	if err := cmp.Or(context.Cause(r.life), context.Cause(ctx)); err != nil { // the disks have taken long to open
		return err
	}
	var disks []filevm.Disk
	for i, o := range r.overlays {
		disks = append(disks, filevm.Disk{Disk: o, Number: r.open.disks[i].Number})
	}
	helper, err := r.manager.Starter.Start(disks)
	if err != nil {
		return err
	}
	r.helper = helper
	r.users++
	r.started.Store(true)
	panics.Go(func() { r.watch(helper) })
	return nil
}

// watch follows a helper through its life, and frees its memory as soon as it fails.
func (r *reader) watch(helper Helper) {
	err := r.awaitMounts(helper)
	if err == nil {
		select {
		case <-helper.Life().Done():
		case <-r.life.Done():
		}
		r.fail(context.Cause(helper.Life()))
	}
	r.manager.retireIf(r, func() bool { return true })
}

func (r *reader) awaitMounts(helper Helper) error {
	defer close(r.ready)
	defer r.end()
	ctx, cancel := context.WithTimeoutCause(r.life, startLimit, fmt.Errorf("it is not ready after %v", startLimit))
	defer cancel()
	conn, err := helper.Dial(ctx)
	if err != nil {
		r.fail(err)
		return err
	}
	conn.Close()
	r.mu.Lock()
	defer r.mu.Unlock()
	r.blind = r.diskError != nil
	if r.blind {
		r.warnings = append(r.warnings, "file systems may be missing, since a disk could not be read: "+fault.Summary(r.diskError))
	}
	return nil
}

// fail ends the reader because of its helper, unless it has ended.
func (r *reader) fail(why error) {
	if r.life.Err() != nil {
		return
	}
	r.warn("its helper VM has failed", why)
	r.stop(errcode.Conflict.New(fmt.Sprintf("the helper VM that reads the files has failed: %v", why),
		"if one file system is damaged, name only the other disks"))
}

func (r *reader) warn(what string, err error) {
	r.manager.Log.Logf(log.LevelWarn, "files of %s: %s: %s", r.source, what, fault.Summary(err))
}

// close ends the helper and then the disks, and reports whether the helper has stopped. The manager calls it once, after
// the end of life.
func (r *reader) close() (stopped bool) {
	r.turn.Lock()
	defer r.turn.Unlock()
	for _, o := range r.overlays {
		_ = o.Close() // it has only memory; the helper's reads fail now, so that it can stop
	}
	var err error
	if r.helper != nil {
		err = r.helper.Close()
	}
	if err != nil {
		r.warn("its helper VM does not stop", err)
	}
	r.detach()
	return err == nil
}

func (r *reader) noteDiskError(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.diskError = err
}

// explain adds the reason to a helper's report of a failed read. The helper itself sees only an I/O error.
func (r *reader) explain(f fileproto.Failure) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if f.IOError && f.Text != "" && r.diskError != nil { // an entry without a problem must not get one
		return f.Text + ": " + fault.Summary(r.diskError)
	}
	return f.Text
}

func (r *reader) setWarnings(warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.warnings = warnings
}

// notes returns what a user should know beside a listing.
func (r *reader) notes() []string {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.warnings)
}
