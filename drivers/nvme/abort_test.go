package nvme

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/drivers/pci"
	"ringo/drivers/pci/pcitest"
	"ringo/storage/block"
	"ringo/storage/part"
)

// ends notes how requests end.
type ends struct {
	wg     sync.WaitGroup
	mu     sync.Mutex
	errors []error
}

func (e *ends) Complete(r *block.Request, _ bool) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.errors = append(e.errors, r.Err)
	e.wg.Done()
}

// TestAbort: two users have a partition each, and the controller answers nothing. Who
// wants his requests back gets them soon, with the abort command or by a reset; the
// other notices nothing but time.
func TestAbort(t *testing.T) {
	for name, aborts := range map[string]bool{"command": true, "reset": false} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := newFake(t, pcitest.New(), 12)
				d := f.plug().Disks()[0]
				var parts [2]*part.Disk
				var users [2]ends
				for i := range parts {
					p, err := part.New(d, uint64(i)<<21, 2<<20)
					require.NoError(t, err)
					parts[i] = p
				}
				const each = 200 // more than there are slots
				f.mu.Lock()
				f.swallow, f.aborts = 100, aborts
				resets := f.resets
				f.mu.Unlock()
				for n := range each {
					for i, p := range parts {
						users[i].wg.Add(1)
						p.Submit(0, []*block.Request{{Op: block.Read, Offset: uint64(n) << 12, Length: 4096, Pieces: [][]byte{make([]byte, 4096)}, Done: &users[i]}})
					}
				}
				time.Sleep(100 * time.Millisecond)
				start := time.Now()
				parts[0].Abort(func(r *block.Request) bool { return r.Done == &users[0] })
				users[0].wg.Wait()
				require.Less(t, time.Since(start), 5*time.Second)
				back := 0
				for _, err := range users[0].errors {
					if err != nil {
						require.ErrorIs(t, err, block.ErrAborted)
						back++
					}
				}
				require.NotZero(t, back)
				users[1].wg.Wait()
				for _, err := range users[1].errors {
					require.NoError(t, err)
				}
				if !aborts {
					resets++
				}
				require.Equal(t, resets, f.resets)
				require.NoError(t, block.WriteAt(parts[0], make([]byte, 4096), 0), "it can be used again")
				require.NoError(t, d.Close())
				f.stop()
			})
		})
	}
}

// deaf is a controller that no longer notices when it is disabled.
type deaf struct {
	*fake
	on bool
}

func (d *deaf) Store(off uint32, width int, v uint64) {
	if !d.on || off != regCC {
		d.fake.Store(off, width, v)
	}
}

// TestControllerThatDoesNotStop is no bus master afterwards.
func TestControllerThatDoesNotStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := pcitest.New()
		regs := &deaf{fake: newFake(t, m, 12)}
		regs.f.SetBAR(0, 16<<10, false, regs)
		c := regs.plug()
		regs.on = true
		require.Error(t, c.Reset())
		require.Zero(t, m.Config(pci.Address{Device: 3}).Load16(4)&4)
		regs.on = false
		_ = c.Disks()[0].Close() // it has failed
		regs.stop()
	})
}
