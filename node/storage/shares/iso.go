package shares

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"time"

	"ringo/api/bundle"
	"ringo/api/errcode"
	"ringo/internal/wait"
	"ringo/storage/share"
	"ringo/storage/share/readahead"
)

// ErrNoISO says that a file cannot be the medium of a CD drive.
var ErrNoISO = errcode.Invalid.New("it is no ISO image", "")

const (
	// ProbeTime is how long Probe waits, which is enough for a NAS to spin up its disks.
	ProbeTime = 25 * time.Second
	// A start or a migration waits for a share for quickTime. If the share has failed to answer within the last
	// downMemory, it waits only for downTime.
	quickTime, downTime, downMemory = 5 * time.Second, 250 * time.Millisecond, 30 * time.Second
	// freshTime is how long ProbeQuickly reuses the result of a probe.
	freshTime = 5 * time.Second
	// retryTime is the pause between two reads during an outage.
	retryTime = 2 * time.Second
	maxKnown  = 1024

	// isoHead is the length of the start of an image, which has the volume descriptors with their sizes and dates.
	isoHead, firstDescriptor, isoBlock = 64 << 10, 32 << 10, 2048
)

// ISO identifies the content of an ISO image.
type ISO struct {
	Size uint64 `json:"size"` // rounded down to whole blocks
	Sum  string `json:"sum"`  // the SHA-256 of its first isoHead bytes
}

type knownISO struct {
	ISO
	probed time.Time
}

func identify(ctx context.Context, f share.File) (ISO, error) {
	size := uint64(max(f.Info().Size, 0)) / isoBlock * isoBlock
	if size <= firstDescriptor {
		return ISO{}, ErrNoISO
	}
	head := make([]byte, min(size, isoHead))
	if err := readFull(ctx, f, head, 0); err != nil {
		return ISO{}, err
	}
	if id := string(head[firstDescriptor+1:][:5]); id != "CD001" && id != "BEA01" { // ISO 9660, UDF
		return ISO{}, ErrNoISO
	}
	return ISO{size, fmt.Sprintf("%x", sha256.Sum256(head))}, nil
}

// IsUnusable reports whether a probe has failed because there is no such ISO image, and not because of an outage.
func IsUnusable(err error) bool {
	return !IsOutage(err) && (errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrNoISO) || errors.Is(err, ErrNoShare))
}

// Probe reads what identifies an ISO image, within ProbeTime.
func (m *Manager) Probe(full string) (ISO, error) { return m.probe(full, ProbeTime) }

// ProbeQuickly probes an image for a caller that must not wait long. Many calls in a row wait only once for a share
// that hangs.
func (m *Manager) ProbeQuickly(full string) (ISO, error) {
	m.mu.Lock()
	last, limit := m.known[full], quickTime
	if time.Since(m.silent[NameOf(full)]) < downMemory {
		limit = downTime
	}
	m.mu.Unlock()
	if time.Since(last.probed) < freshTime {
		return last.ISO, nil
	}
	return m.probe(full, limit)
}

func (m *Manager) probe(full string, limit time.Duration) (iso ISO, err error) {
	if err := bundle.CheckSharedISO(full); err != nil {
		return ISO{}, fmt.Errorf("%w: %w", ErrNoISO, err)
	}
	ctx, cancel := context.WithTimeout(m.env.Life, limit)
	defer cancel()
	o, err := m.open(ctx, full)
	if err == nil {
		iso, err = identify(ctx, o)
		o.release()
	}
	err = Silence(err)
	name := NameOf(full)
	m.mu.Lock()
	defer m.mu.Unlock()
	delete(m.silent, name)
	if errors.Is(err, share.ErrUnreachable) {
		m.silent[name] = time.Now()
	}
	if err == nil {
		m.remember(full, knownISO{iso, time.Now()})
		return iso, nil
	}
	if IsUnusable(err) {
		delete(m.known, full)
	}
	return ISO{}, fmt.Errorf("%s: %w", full, err)
}

// Silence converts context.DeadlineExceeded to share.ErrUnreachable.
func Silence(err error) error {
	if errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, share.ErrUnreachable) {
		return share.ErrUnreachable
	}
	return err
}

// remember records an image, and forgets arbitrary others if there are too many. The caller holds the lock.
func (m *Manager) remember(full string, k knownISO) {
	for other := range m.known {
		if len(m.known) < maxKnown {
			break
		}
		delete(m.known, other)
	}
	m.known[full] = k
}

// Expect records what another node knows of an image.
func (m *Manager) Expect(full string, iso ISO) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.remember(full, knownISO{ISO: iso})
}

// Known returns the identity that an image had when it was last probed or expected.
func (m *Manager) Known(full string) (ISO, bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	k, ok := m.known[full]
	return k.ISO, ok
}

// An ISOReader reads an ISO image with read-ahead, and waits while the share is unreachable. One goroutine at a time
// may use it.
type ISOReader struct {
	*readahead.Reader
	file *File
}

// ReadISO returns a reader for an image. Its reads fail if the file is not the wanted image. It does not contact the
// server yet.
func (m *Manager) ReadISO(full string, want ISO) *ISOReader {
	f := m.newFile(full, func(ctx context.Context, f share.File) error {
		got, err := identify(ctx, f)
		if err == nil && got != want {
			return ErrChanged
		}
		return err
	})
	return &ISOReader{readahead.New(want.Size, func(ctx context.Context, p []byte, at uint64) error {
		for {
			if err := f.ReadAt(ctx, p, at); !IsOutage(err) || !wait.Sleep(ctx, retryTime) {
				return err
			}
		}
	}), f}
}

// Close ends the reads in flight. It does not wait for the server.
func (r *ISOReader) Close() {
	go func() {
		r.Reader.Close()
		r.file.Close()
	}()
}
