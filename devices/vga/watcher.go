package vga

import (
	"errors"
	"fmt"
	"sync"
	"time"

	"ringo/memory"
)

// ErrClosed says that the device is gone.
var ErrClosed = errors.New("the display is closed")

// blinkTime is how long the cursor is shown, and hidden.
const blinkTime = 500 * time.Millisecond

// Watcher follows the changes of the screen, with a dirty log of its own. The guest pays one
// fault for each page that it writes between two polls. One goroutine may use it at a time.
type Watcher struct {
	device *VGA
	log    memory.DirtyLog
	began  time.Time
	polled bool
	frame  Frame
}

// Watch makes a Watcher. Any goroutine may call it.
func (d *VGA) Watch() (*Watcher, error) {
	log, err := d.logs.start(d.vram)
	if err != nil {
		return nil, err
	}
	return &Watcher{device: d, log: log, began: time.Now(), frame: Frame{vram: d.vram}}, nil
}

// Poll is the screen as it is now, valid until the next call. At first all of it has changed.
func (w *Watcher) Poll() (*Frame, error) {
	f := &w.frame
	f.allChanged = false
	clear(f.dirty[:])
	err := w.device.logs.harvest(w.log, func(g memory.GPA) {
		page := (g - f.vram.home) / memory.GPA(memory.Page4K)
		f.dirty[page/64] |= 1 << (page % 64)
	})
	if err != nil {
		return nil, err
	}
	if now := w.device.displayNow(); now != f.display || !w.polled {
		f.setDisplay(now)
	}
	w.polled = true
	// Text and fonts share pages, so a VGA mode changes as a whole.
	if f.allChanged || !f.vbe.on() && f.written(0, 4*planeSize) {
		f.allChanged = true
		f.copyPlanes()
	}
	if off := time.Since(w.began)/blinkTime%2 == 1; off != f.blinkOff && f.text() && !f.blank() {
		f.blinkOff, f.allChanged = off, true
	}
	return f, nil
}

// Close stops the dirty log.
func (w *Watcher) Close() error { return w.device.logs.stop(w.log) }

// dirtyLogs holds the Watchers' dirty logs, which must not outlive the VM's memory. No vCPU takes their lock.
type dirtyLogs struct {
	mu      sync.Mutex
	running map[memory.DirtyLog]bool
	made    int
	closed  bool
}

func (l *dirtyLogs) start(m videoMemory) (memory.DirtyLog, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil, ErrClosed
	}
	l.made++
	log, err := m.space.NewDirtyLog(fmt.Sprint("screen ", l.made), memory.Range{GPA: m.home, Size: MemorySize})
	if err == nil {
		err = log.Start()
	}
	if err != nil {
		return nil, err
	}
	if l.running == nil {
		l.running = map[memory.DirtyLog]bool{}
	}
	l.running[log] = true
	return log, nil
}

func (l *dirtyLogs) harvest(log memory.DirtyLog, f func(memory.GPA)) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.running[log] {
		return ErrClosed
	}
	return log.Harvest(f)
}

func (l *dirtyLogs) stop(log memory.DirtyLog) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if !l.running[log] {
		return nil
	}
	delete(l.running, log)
	return log.Stop()
}

func (l *dirtyLogs) close() (err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for log := range l.running {
		err = errors.Join(err, log.Stop())
	}
	l.running, l.closed = nil, true
	return err
}
