package localpool

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool"
	"ringo/storage/clusterpool/slab"
	"ringo/storage/clusterpool/unlock"
	"ringo/storage/faulty"
	"ringo/storage/part"
	"ringo/storage/ram"
)

const (
	mib      = 1 << 20
	diskSize = 24 * mib
)

// server is a machine with disks, which it names in the order of those that are plugged in.
type server struct {
	t     *testing.T
	id    string
	pool  *Pool
	vault *unlock.Vault // nil: the server stores no keys

	mu    sync.Mutex
	disks []*drive
}

type drive struct {
	*faulty.Injector
	serial string
	data   []byte
	out    bool
	open   bool
}

// onServer runs a test on a fake clock, with the pool tank on the first of some disks.
func onServer(t *testing.T, disks, used, copies int, test func(*server)) {
	synctest.Test(t, func(t *testing.T) {
		s := &server{t: t}
		for i := range disks {
			s.disks = append(s.disks, &drive{serial: fmt.Sprint("serial-", i)})
			s.disks[i].load(make([]byte, diskSize))
		}
		s.pool = New(s.env(), "tank")
		s.id = s.pool.ID()
		defer func() {
			s.shutDown()
			time.Sleep(5 * time.Minute) // timeouts run out
		}()
		require.NoError(t, s.pool.Manager.CreatePool(t.Context(), "tank", copies))
		for i := range used {
			s.add(fmt.Sprint("nvme", i))
		}
		synctest.Wait() // the pool finishes its set-up in the background
		test(s)
	})
}

func (d *drive) load(data []byte) {
	d.data, d.Injector = data, &faulty.Injector{Disk: ram.NewBytes(data, false)}
}

func (s *server) add(name string) {
	s.t.Helper()
	require.NoError(s.t, s.pool.Manager.AddLUN(s.t.Context(), "tank", clusterpool.NewLUN{Name: name, Local: true, Erase: true}))
}

func (s *server) present() []*drive {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.DeleteFunc(slices.Clone(s.disks), func(d *drive) bool { return d.out })
}

// header reads beside the disk's faults, unless it is gone.
func (d *drive) header() *slab.Header {
	h, _ := slab.ReadHeader(d.Disk)
	return h
}

func (s *server) env() Env {
	return Env{
		Manager: clusterpool.Env{ResyncRate: func() uint64 { return 1 << 30 }, Infof: s.t.Logf, Warnf: s.t.Logf, Unlock: unlock.Sources{Vault: s.vault}},
		Headers: func() (all []slab.Header) {
			for _, d := range s.present() {
				if h := d.header(); h != nil {
					all = append(all, *h)
				}
			}
			return all
		},
		Open: func(name string, id catalog.ID) (Disk, error) {
			for i, d := range s.present() {
				if h, is := d.header(), fmt.Sprint("nvme", i); id == 0 && is == name || h != nil && h.LUN == id {
					return s.open(d, is)
				}
			}
			return Disk{}, errors.New("no such disk")
		},
	}
}

func (s *server) open(d *drive, name string) (Disk, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if d.open {
		return Disk{}, errors.New("it is open")
	}
	whole, err := part.New(faulty.Abortable{Injector: d.Injector}, 0, d.Info().Size)
	d.open = err == nil
	return Disk{Name: name, Stable: d.serial, Disk: block.NewHandle(whole, false, func() error {
		err := whole.Close()
		s.mu.Lock()
		defer s.mu.Unlock()
		d.open = false
		return err
	})}, err
}

func (s *server) shutDown() {
	if s.pool != nil {
		require.NoError(s.t, s.pool.Close())
	}
	s.pool = nil
	synctest.Wait()
	for _, d := range s.disks {
		require.False(s.t, d.open, d.serial)
	}
}

// plug leaves only some disks in the machine.
func (s *server) plug(disks ...int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i, d := range s.disks {
		d.out = !slices.Contains(disks, i)
	}
}

// tryBoot restarts the server with some disks.
func (s *server) tryBoot(branch uint64, disks ...int) (err error) {
	s.shutDown()
	s.plug(disks...)
	s.pool, err = Open(s.env(), "tank", s.id, branch)
	return err
}

func (s *server) boot(disks ...int) {
	s.t.Helper()
	require.NoError(s.t, s.tryBoot(0, disks...))
}

func (s *server) adopt(name string, force bool, disks ...int) (err error) {
	s.shutDown()
	var headers []slab.Header
	for _, i := range disks {
		headers = append(headers, *s.disks[i].header())
	}
	s.pool, err = Adopt(s.env(), name, headers, force)
	return err
}

func (s *server) volumes() *clusterpool.Pool { return s.pool.Manager.Pool(s.pool.Name()) }

func (s *server) create(name string, size uint64, fill byte) {
	s.t.Helper()
	require.NoError(s.t, s.volumes().Import(name, size, bytes.NewReader(bytes.Repeat([]byte{fill}, int(size)))))
}

// mark writes b to the first block of a volume unless it is 0, and returns what is there.
func (s *server) mark(name string, b byte) byte {
	s.t.Helper()
	d, err := s.volumes().Volume(name)
	require.NoError(s.t, err)
	data := bytes.Repeat([]byte{b}, 4096)
	if b != 0 {
		require.NoError(s.t, errors.Join(block.WriteAt(d, data, 0), block.Sync(d)))
	}
	require.NoError(s.t, errors.Join(block.ReadAt(d, data, 0), d.Close()))
	return data[0]
}

func (s *server) await(done func() bool) {
	s.t.Helper()
	for end := time.Now().Add(5 * time.Minute); !done(); time.Sleep(time.Second) {
		require.True(s.t, time.Now().Before(end), "the pool does not settle")
	}
}

// awaitWhole waits until all volumes have their copies, and these are equal.
func (s *server) awaitWhole() {
	s.t.Helper()
	m := s.pool.Manager
	lacks := func(v *catalog.Volume) bool { return v.Unequal || v.Owner != "" || m.AvailableCopies(v) != v.Copies }
	s.await(func() bool { return !slices.ContainsFunc(m.State().VolumesOf(s.pool.Name()), lacks) })
	r, err := m.Check(s.t.Context(), s.pool.Name(), true)
	require.NoError(s.t, err)
	require.Empty(s.t, r.Problems)
}

func (s *server) names() (all []string) {
	for l := range maps.Values(s.pool.Manager.State().LUNs) {
		all = append(all, l.String())
	}
	slices.Sort(all)
	return all
}
