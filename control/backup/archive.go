package backup

import (
	"archive/tar"
	"errors"
	"io"
	"path"

	"ringo/internal/oplock"
)

const (
	// archiveWorkers is how many chunks a Writer of an Archive has in progress.
	archiveWorkers = 4
	// ArchiveHeap is the memory that an Archive and one Writer of it use, in bytes.
	ArchiveHeap = (archiveWorkers + 8) * chunkSize
	// maxSeen is how many chunks an archive remembers. One that it has forgotten may be in it twice.
	maxSeen = 1 << 14
)

// Archive writes a folder with one full backup as a tar file. The manifest comes last, so a file that is
// cut off has no backup.
type Archive struct {
	backup *Backup

	mu     oplock.Mutex // guards what follows
	tar    *tar.Writer
	packer packer
	seen   map[Sum]bool
}

// ArchiveName is the name of the folder in the archive of a backup.
func (b *Backup) ArchiveName() string { return b.Name + "-" + b.Made.UTC().Format(timeFormat) }

// NewArchive begins the archive of a backup.
func NewArchive(to io.Writer, b *Backup) (*Archive, error) {
	a := &Archive{backup: b, tar: tar.NewWriter(to), packer: packer{decoder: newDecoder(1)}, seen: map[Sum]bool{}}
	return a, a.add(labelFile, newLabel())
}

// Writer begins a disk that has no base. After an error, its Sync waits for its last write to the archive.
func (a *Archive) Writer(d *Disk) *Writer { return newWriter(a, d, archiveWorkers) }

// Commit adds the manifest and ends the file.
func (a *Archive) Commit() error {
	dir, err := dirOf(a.backup.Name)
	if err != nil {
		return err
	}
	text, err := a.backup.encode()
	if err == nil {
		err = a.add(path.Join(dir, a.backup.Made.UTC().Format(timeFormat)+manifestSuffix), text)
	}
	if err != nil {
		return err
	}
	return a.tar.Close()
}

func (a *Archive) add(name string, content []byte) error {
	err := a.tar.WriteHeader(&tar.Header{Name: path.Join(a.backup.ArchiveName(), name), Size: int64(len(content)), Mode: 0o600, ModTime: a.backup.Made})
	if err == nil {
		_, err = a.tar.Write(content)
	}
	return err
}

func (a *Archive) put(data []byte) (Sum, uint64, error) {
	s := sumOf(data)
	a.mu.Lock()
	defer a.mu.Unlock()
	if s == (Sum{}) || a.seen[s] {
		return s, 0, nil
	}
	if len(a.seen) >= maxSeen {
		clear(a.seen)
	}
	a.seen[s] = true
	packed := a.packer.pack(data)
	return s, uint64(len(packed)), a.add(s.path(), packed)
}

func (a *Archive) get(s Sum, size int) ([]byte, error) {
	if s != (Sum{}) {
		return nil, errors.New("an archive takes only whole disks")
	}
	return zeroChunk()[:size:size], nil
}
