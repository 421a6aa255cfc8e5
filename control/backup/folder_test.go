package backup

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/testkit/tier"
)

var (
	errInjected = errors.New("injected")
	someDay     = time.Date(2026, 3, 1, 2, 0, 0, 0, time.UTC)
)

// memory is a file system that fails from one operation on, or only in that one, and knows what a power cut
// would leave.
type memory struct {
	mu          sync.Mutex
	now, stable map[string][]byte
	count, fail int // fail is 0 for none
	once        bool
}

func newMemory(from map[string][]byte) *memory {
	m := &memory{now: map[string][]byte{}, stable: map[string][]byte{}}
	maps.Copy(m.now, from)
	maps.Copy(m.stable, from)
	return m
}

func (m *memory) do(name string, f func()) error {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.count++
	if m.fail != 0 && (m.count == m.fail || m.count > m.fail && !m.once) {
		return errInjected
	}
	if _, ok := m.now[name]; name != "" && !ok {
		return fs.ErrNotExist
	}
	f()
	return nil
}

func (m *memory) Read(name string) (data []byte, err error) {
	err = m.do(name, func() { data = m.now[name] })
	return data, err
}

func (m *memory) Size(name string) (int64, error) {
	data, err := m.Read(name)
	return int64(len(data)), err
}

// Create has half of the file written between its two operations.
func (m *memory) Create(name string, data []byte) error {
	if err := m.do("", func() { m.now[name] = data[:len(data)/2] }); err != nil {
		return err
	}
	return m.do("", func() { m.now[name] = data })
}

func (m *memory) Rename(from, to string) error {
	return m.do(from, func() {
		m.now[to] = m.now[from]
		delete(m.now, from)
	})
}
func (m *memory) Remove(name string) error { return m.do(name, func() { delete(m.now, name) }) }
func (m *memory) MakeDir(string) error     { return m.do("", func() {}) }

func (m *memory) List(dir string) (names []string, err error) {
	err = m.do("", func() {
		for name := range m.now {
			if rest, ok := strings.CutPrefix(name, dir+"/"); ok {
				names = append(names, strings.Split(rest, "/")[0])
			}
		}
	})
	return slices.Compact(slices.Sorted(slices.Values(names))), err
}

func (m *memory) SyncDir(dir string) error {
	return m.do("", func() {
		maps.DeleteFunc(m.stable, func(name string, _ []byte) bool { return path.Dir(name) == dir })
		for name, data := range m.now {
			if path.Dir(name) == dir {
				m.stable[name] = data
			}
		}
	})
}

// outcomes are the files after the end of the process, and after the two worst power cuts: one keeps only
// the latest changes of manifests, and the other only the latest changes of chunks.
func (m *memory) outcomes() []map[string][]byte {
	mixed := func(latest string) map[string][]byte {
		all := maps.Clone(m.stable)
		maps.DeleteFunc(all, func(name string, _ []byte) bool { return strings.HasPrefix(name, latest) })
		for name, data := range m.now {
			if strings.HasPrefix(name, latest) {
				all[name] = data
			}
		}
		return all
	}
	return []map[string][]byte{m.now, mixed(backupsDir), mixed(chunksDir)}
}

// change is a range of a disk: zeroes, then data.
type change struct {
	at, zeroes uint64
	data       []byte
}

// add makes a backup of a disk as a job does, with a save after each change that has data.
func add(f *Folder, day int, size uint64, base *Backup, changes ...change) (*Backup, error) {
	var from *Disk
	if base != nil {
		from = &base.VM.Disks[0]
	}
	d, _ := NewDisk(v1.ExportDisk{Source: "volume main/web", Size: size, Sector: 512}, from)
	b := &Backup{Name: "web", Origin: "a", Made: someDay.AddDate(0, 0, day), VM: &VM{Definition: "name: web\n", Disks: []Disk{d}}}
	w := f.Writer(&b.VM.Disks[0])
	defer w.running.Wait()
	for _, c := range changes {
		if err := w.Write(c.at, c.zeroes, c.data); err != nil {
			return nil, err
		}
		if len(c.data) == 0 {
			continue
		}
		if err := w.Sync(); err != nil {
			return nil, err
		}
		if err := f.SavePartial(b); err != nil {
			return nil, err
		}
	}
	if err := w.Finish(); err != nil {
		return nil, err
	}
	return b, f.Commit(b)
}

func content(t *testing.T, f *Folder, b *Backup, at, n uint64) []byte {
	t.Helper()
	data, err := io.ReadAll(io.NewSectionReader(f.Reader(&b.VM.Disks[0]), int64(at), int64(n)))
	require.NoError(t, err)
	return data
}

func TestRandomChangesReadBack(t *testing.T) {
	const window = 4 * chunkSize // around the end of the first page
	const from = pageSpan - window/2
	r, f := rand.New(rand.NewPCG(1, 2)), newFolder("", newMemory(nil))
	model := make([]byte, window-512)
	var last *Backup
	for day := range tier.Pick(8, 16, 500) {
		var changes []change
		for at := uint64(0); ; {
			length := func() uint64 {
				return []uint64{0, 512, r.Uint64N(chunkSize), chunkSize - at%chunkSize, chunkSize}[r.IntN(5)]
			}
			at += length()
			c := change{from + at, length(), bytes.Repeat([]byte{byte(day + 1)}, int(length()))}
			at += c.zeroes + uint64(len(c.data))
			if at > uint64(len(model)) {
				break
			}
			clear(model[c.at-from : at])
			copy(model[c.at-from+c.zeroes:], c.data)
			changes = append(changes, c)
		}
		var err error
		last, err = add(f, day, from+uint64(len(model)), last, changes...)
		require.NoError(t, err)
		require.True(t, bytes.Equal(model, content(t, f, last, from, window)), "day %d", day)
	}
	start, _ := f.Reader(&last.VM.Disks[0]).NextData(0)
	require.GreaterOrEqual(t, start, uint64(from))
}

func TestNoFailureHarmsAnEarlierBackup(t *testing.T) {
	const size = 3 * chunkSize
	before := newMemory(nil)
	first, err := add(newFolder("", before), 0, size, nil, change{0, 0, []byte("one")}, change{chunkSize, 0, []byte("two")})
	require.NoError(t, err)
	second, err := add(newFolder("", before), 1, size, first, change{chunkSize, 0, []byte("2")})
	require.NoError(t, err)
	for name, run := range map[string]func(*Folder) error{
		"create": func(f *Folder) error {
			_, err := add(f, 2, size, second, change{1, 0, []byte("f")}, change{2 * chunkSize, 0, []byte("three")})
			return err
		},
		"prune": func(f *Folder) error {
			_, err := f.Prune(t.Context(), []string{first.ID})
			return err
		},
	} {
		whole := newMemory(before.now)
		require.NoError(t, run(newFolder("", whole)))
		require.Greater(t, whole.count, 15)
		for n := 2; n <= 2*whole.count+3; n++ { // the last ones do not fail
			m := newMemory(before.now)
			m.fail, m.once = n/2, n%2 == 1
			failed := run(newFolder("", m))
			for _, files := range m.outcomes() {
				f := newFolder("", newMemory(files))
				all, bad, err := f.List()
				require.NoError(t, err)
				require.Empty(t, bad)
				var ids []string
				for _, b := range all {
					ids = append(ids, b.ID)
					require.NoError(t, f.Check(t.Context(), b), "%s fails at %d", name, m.fail)
				}
				for file, data := range files { // any whole chunk is as in a run without failure
					if strings.HasPrefix(file, chunksDir) && !strings.HasSuffix(file, tempSuffix) {
						require.True(t, bytes.Equal(data, whole.now[file]) || bytes.Equal(data, before.now[file]), file)
					}
				}
				require.Contains(t, ids, second.ID)
				if name == "create" {
					require.Contains(t, ids, first.ID)
					require.True(t, failed != nil || len(ids) == 3)
				}
			}
		}
	}
}

func TestPruneFreesOnlyWhatNobodyNeeds(t *testing.T) {
	m := newMemory(nil)
	f := newFolder("", m)
	first, _ := add(f, 0, 2*chunkSize, nil, change{0, 0, []byte("one")}, change{chunkSize, 0, []byte("two")})
	second, _ := add(f, 1, 2*chunkSize, first, change{chunkSize, 0, []byte("2")})
	third, _ := add(f, 2, 2*chunkSize, nil, change{0, 0, []byte("partial")})
	require.NoError(t, f.SavePartial(third))
	m.now["backups/web/bad.json"] = []byte("{}")
	_, err := f.Prune(t.Context(), []string{first.ID})
	require.ErrorContains(t, err, "--delete web/bad")
	_, err = f.Prune(t.Context(), []string{"../ringo-backup"})
	require.ErrorIs(t, err, ErrNotFound)
	freed, err := f.Prune(t.Context(), []string{first.ID, third.ID, "web/bad"})
	require.NoError(t, err)
	require.NotZero(t, freed)
	require.ErrorIs(t, f.Check(t.Context(), first), ErrDamaged)
	require.NoError(t, errors.Join(f.Verifier().Verify(t.Context(), second), f.Verifier().Verify(t.Context(), third)))
}

func TestRetention(t *testing.T) {
	var all []*Backup
	for day := range 40 { // from Sunday, 1 March
		all = append(all, &Backup{ID: fmt.Sprint(day), Name: "web", Made: someDay.AddDate(0, 0, day)})
	}
	all[3].Origin = "another cluster"
	expired := Retention{Last: 1, Daily: 2, Weekly: 3, Monthly: 2}.Expired(all, time.UTC)
	var kept []string
	for _, b := range all {
		if !slices.Contains(expired, b) {
			kept = append(kept, b.ID)
		}
	}
	require.Equal(t, []string{"3", "28", "30", "35", "38", "39"}, kept)
}

func TestCommandsShareAFolderExceptPrune(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "new")
	folders, errs := make([]*Folder, 4), make([]error, 4)
	var all sync.WaitGroup
	for i := range folders {
		all.Go(func() { folders[i], errs[i] = Open(t.Context(), dir, Add, nil) })
	}
	all.Wait()
	require.NoError(t, errors.Join(errs...))
	require.Equal(t, folders[0].Owner(), folders[3].Owner())
	waits := func(a Access) {
		ctx, cancel := context.WithCancel(t.Context())
		_, err := Open(ctx, dir, a, cancel)
		require.ErrorIs(t, err, context.Canceled)
	}
	waits(Remove)
	unlock, err := folders[0].Lock(t.Context(), "web")
	require.NoError(t, err)
	ctx, cancel := context.WithCancel(t.Context())
	folders[1].waiting = cancel
	_, err = folders[1].Lock(ctx, "web")
	require.ErrorIs(t, err, context.Canceled)
	unlock()
	for _, f := range folders {
		f.Close()
	}
	f, err := Open(t.Context(), dir, Remove, nil)
	require.NoError(t, err)
	defer f.Close()
	waits(Add)
	_, err = Open(t.Context(), filepath.Dir(dir), Add, nil)
	require.ErrorContains(t, err, "has other files such as new")
}

// TestFormat1 reads a folder that never changes.
func TestFormat1(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.CopyFS(dir, os.DirFS("testdata/format-1")))
	f, err := Open(t.Context(), dir, Read, nil)
	require.NoError(t, err)
	defer f.Close()
	all, bad, err := f.List()
	require.NoError(t, err)
	require.Empty(t, bad)
	require.Len(t, all, 3)
	for _, b := range all {
		require.NoError(t, f.Verifier().Verify(t.Context(), b))
		text, err := b.encode()
		require.NoError(t, err)
		was, _ := f.files.Read(path.Join(backupsDir, b.ID+manifestSuffix))
		require.Equal(t, string(was), string(text))
	}
	require.Equal(t, 1, all[0].Settings.Cluster.Failover)
	require.Equal(t, "first", string(content(t, f, all[1], 0, 5)))
	b, err := f.Find("web")
	require.NoError(t, err)
	require.Equal(t, "fIRst", string(content(t, f, b, 0, 5)))
	require.Equal(t, "\x00far", string(content(t, f, b, 9<<30-1, 4)))
	require.Equal(t, "variables", string(b.VM.NVRAM))

	require.NoError(t, os.WriteFile(filepath.Join(dir, labelFile), []byte(`{"version":2}`), 0o600))
	_, err = Open(t.Context(), dir, Add, nil)
	require.ErrorContains(t, err, "take a newer one")
}
