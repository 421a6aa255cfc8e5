package nas

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/lazyregexp"
	"ringo/internal/panics"
	"ringo/node/storage/shares"
	"ringo/storage/share"
)

// The limits of a scan. A scan is breadth-first, so the limits cut off the deepest files first.
const (
	scanTime    = time.Minute
	maxDepth    = 4 // of folders below the top
	maxFolders  = 500
	maxEntries  = 2000 // of a folder
	maxFound    = 500
	scanReaders = 4
)

var (
	// hiddenName matches the housekeeping entries of a NAS or PC: recycle bins, snapshots, thumbnails and resource
	// forks.
	hiddenName = lazyregexp.New(`^([.#@$~]|lost\+found$|System Volume Information$)`)
	// vmDiskName matches the disks of Proxmox's VMs, and the extents of a VMDK.
	vmDiskName = lazyregexp.New(`^(vm|base)-\d+-|-(flat|delta|sesparse|ctk|[sf]\d{3})\.vmdk$`)
)

// backupLabel is the file at the top of a repository of backups.
const backupLabel = "ringo-backup.json"

// scan is a search of one share.
type scan struct {
	share string
	done  chan struct{}

	mu      sync.Mutex
	found   []v1.ShareEntry
	gaps    map[string]string // why the result is incomplete, with one text per cause
	folders int               // the number of folders queued so far
}

func startScan(m *shares.Manager, name string) *scan {
	s := &scan{share: name, done: make(chan struct{}), gaps: map[string]string{}}
	panics.Go(func() {
		defer close(s.done)
		if err := panics.Catch(func() error { return s.read(m) }); err != nil {
			s.recordFolder(".", 0, nil, err)
		}
	})
	return s
}

// read reads the share level by level.
func (s *scan) read(m *shares.Manager) error {
	f, err := m.Open(s.share, "")
	if err != nil {
		return err
	}
	defer f.Close()
	ctx, cancel := context.WithTimeout(context.Background(), scanTime)
	defer cancel()
	for depth, level := 0, []string{"."}; len(level) > 0; depth++ {
		level = s.readLevel(ctx, f, level, depth)
	}
	return nil
}

// readLevel reads the folders at one depth, and returns their subfolders.
func (s *scan) readLevel(ctx context.Context, f share.FS, level []string, depth int) []string {
	var readers panics.Group
	below := make([][]string, len(level))
	for first := range min(scanReaders, len(level)) {
		readers.Go(func() {
			for i := first; i < len(level); i += scanReaders {
				entries, err := f.ReadDir(ctx, level[i], maxEntries)
				below[i] = s.recordFolder(level[i], depth, entries, err)
			}
		})
	}
	readers.Wait()
	return slices.Concat(below...)
}

// recordFolder records a folder's ISOs and images, and returns the subfolders to read
// next.
func (s *scan) recordFolder(folder string, depth int, entries []share.Info, err error) (below []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	switch {
	case err == nil || depth > 0 && errors.Is(err, fs.ErrNotExist):
	case errors.Is(err, share.ErrTooMany):
		s.gaps["entries"] = fmt.Sprintf("the folder %q has more than %d entries", folder, maxEntries)
	case depth == 0:
		s.gaps["error"] = reason(err)
	case errors.Is(err, context.DeadlineExceeded):
		s.gaps["time"] = fmt.Sprintf("it was not read to its end within %v", scanTime)
	default:
		s.gaps["error"] = fmt.Sprintf("the folder %q: %s", folder, reason(err))
	}
	isBackups := slices.ContainsFunc(entries, func(i share.Info) bool { return i.Name == backupLabel })
	isVM := slices.ContainsFunc(entries, func(i share.Info) bool { return strings.HasSuffix(i.Name, ".vmx") })
	for _, i := range entries {
		e, name := entryOf(i), path.Join(folder, i.Name)
		e.Name = s.share + "/" + name
		switch {
		case hiddenName.MatchString(i.Name) || strings.Contains(i.Name, "/") || bundle.CheckSharedFile(e.Name) != nil:
		case i.Dir && isBackups && (i.Name == "packs" || i.Name == "backups"):
		case i.Dir && depth == maxDepth:
			s.gaps["depth"] = fmt.Sprintf("folders more than %d levels deep are left out", maxDepth)
		case i.Dir && s.folders == maxFolders:
			s.gaps["folders"] = fmt.Sprintf("only %d folders are read", maxFolders)
		case i.Dir:
			s.folders, below = s.folders+1, append(below, name)
		case e.Kind != v1.EntryISO && (e.Kind != v1.EntryImage || isVM || vmDiskName.MatchString(i.Name)):
		case len(s.found) == maxFound:
			s.gaps["found"] = fmt.Sprintf("only %d files are listed", maxFound)
		default:
			s.found = append(s.found, e)
		}
	}
	return below
}

func (s *scan) ended() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// result returns what the scan has found so far, and the reasons why that is incomplete.
func (s *scan) result() (found []v1.ShareEntry, gaps []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, text := range s.gaps {
		gaps = append(gaps, text)
	}
	slices.Sort(gaps)
	return slices.Clone(s.found), gaps
}

// hasISO reports whether the scan has found an ISO. s may be nil.
func (s *scan) hasISO(full string) bool {
	if s == nil {
		return false
	}
	found, _ := s.result()
	return slices.ContainsFunc(found, func(e v1.ShareEntry) bool { return e.Name == full && e.Kind == v1.EntryISO })
}
