package selftest

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"ringo/storage/block"
)

const (
	// samples is the number of places, spread over a disk, at which it is read.
	samples     = 8
	sampleBytes = 1 << 20
	// pieceBytes is the size of the parallel requests that read each sample again.
	pieceBytes = 32 << 10
	// readAttempts allows for a shared disk that another host writes to.
	readAttempts = 3
	// The next disk begins when one is done, or after diskStagger: few have buffers at once, and one that
	// hangs does not hold up the others.
	diskStagger = 2 * time.Second
)

func (m *Machine) checkDisks(ctx context.Context, f *Findings) {
	type result struct {
		status Status
		text   string
		done   chan struct{}
	}
	m.Node.USB.UpdateDisks() // those that came after the start
	disks := m.Node.Disks.List()
	results := make([]result, len(disks))
	for i, d := range disks {
		r := &results[i]
		r.done = make(chan struct{})
		go func() {
			defer close(r.done)
			r.status, r.text = Failed, "its driver has panicked"
			defer m.Node.Log.Recover("the test of " + d.Name)
			r.status, r.text = checkDisk(d.Disk)
		}()
		select {
		case <-r.done:
		case <-time.After(min(diskStagger, time.Minute/time.Duration(len(disks)))):
		}
	}
	for i, d := range disks {
		r, name := &results[i], fmt.Sprintf("%s, %q, %d MiB, %s", d.Name, d.Info().Model, d.Info().Size>>20, d.Driver)
		select {
		case <-r.done:
		case <-ctx.Done():
		}
		select {
		case <-r.done:
			f.Addf(r.status, "%s: %s", name, r.text)
		default:
			f.Addf(Failed, "%s: it does not answer", name)
		}
	}
	if len(disks) == 0 {
		f.Addf(Warning, "there is no disk that Ringo can use, so it cannot be installed")
	}
}

func checkDisk(d block.Disk) (Status, string) {
	info := d.Info()
	if info.Size == 0 {
		return Warning, "it has no medium"
	}
	size, sector := min(sampleBytes, info.Size), uint64(info.Sector)
	// A hung request keeps its buffer for ever, so the first read is small.
	if err := block.ReadAt(d, make([]byte, sector), 0); err != nil && !errors.Is(err, block.ErrFenced) {
		return Failed, fmt.Sprintf("at byte 0: %v", err)
	}
	whole, pieces := make([]byte, size), make([]byte, size)
	began := time.Now()
	for i := range uint64(samples) {
		at := (info.Size - size) / sector * i / (samples - 1) * sector
		switch err := compareReads(d, at, whole, pieces); {
		case errors.Is(err, block.ErrFenced):
			return Warning, "it is reserved by another host, so it is not tested"
		case err != nil:
			return Failed, fmt.Sprintf("at byte %d: %v", at, err)
		}
	}
	took := time.Since(began)
	status, health := checkHealth(d)
	return status, fmt.Sprintf("%d places read twice in %d ms; %s", samples, took.Milliseconds(), health)
}

// compareReads reads a range by one request, and by many at once. The buffers differ before, so a transfer
// that goes astray shows on an empty disk too.
func compareReads(d block.Disk, at uint64, whole, pieces []byte) error {
	for range readAttempts {
		for i := range whole {
			whole[i], pieces[i] = 0x55, 0xaa
		}
		if err := block.ReadAt(d, whole, at); err != nil {
			return err
		}
		chunks := slices.Collect(slices.Chunk(pieces, pieceBytes))
		errs := make([]error, len(chunks))
		var all sync.WaitGroup
		for i, p := range chunks {
			all.Go(func() { errs[i] = block.ReadAt(onQueue{d, i}, p, at+uint64(i)*pieceBytes) })
		}
		all.Wait()
		if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
			return errs[i]
		}
		if bytes.Equal(whole, pieces) {
			return nil
		}
	}
	return errors.New("two reads return different data")
}

// onQueue sends all requests to one queue of a disk. Each queue has its own interrupt.
type onQueue struct {
	block.Disk
	queue int
}

func (q onQueue) Submit(_ int, batch []*block.Request) { q.Disk.Submit(q.queue, batch) }

func checkHealth(d block.Disk) (Status, string) {
	h, err := block.Health{}, block.ErrUnsupported
	if r, ok := d.(block.HealthReader); ok {
		h, err = r.Health()
	}
	switch {
	case errors.Is(err, block.ErrUnsupported):
		return Passed, "no SMART"
	case err != nil:
		return Warning, "SMART cannot be read: " + err.Error()
	case h.Failure != "":
		return Failed, h.Failure + "; replace it"
	case h.Unreadable > 0:
		return Warning, fmt.Sprintf("SMART reports unreadable sectors: %d", h.Unreadable)
	case h.Wear >= 90:
		return Warning, fmt.Sprintf("%d %% of its endurance is used", h.Wear)
	case h.Temperature:
		return Warning, "its temperature is out of range"
	}
	return Passed, "SMART is good"
}
