package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"time"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/qemu-tests/tiny"
)

const (
	movedMemory = 256 << 20
	movedFilled = 192 // MiB of it hold something
	movedBusy   = 16  // MiB are rewritten all the time
	// rewriteTime is what the guest gets for itself right before it is frozen, so that all of
	// them have changed: on two nodes it would not share its processor with the copying.
	rewriteTime = 50 * time.Millisecond
)

// testMigration moves a VM to another one in this machine, over a wire of known speed, and
// measures how long it stands still, and how much of the wire's time is used.
func testMigration(_ *rand.Rand, rounds int) error {
	for range rounds {
		for _, c := range []struct {
			name string
			busy int
		}{{"idle", 0}, {"busy", movedBusy}} {
			m, err := migrateOnce(c.busy)
			if err != nil {
				return fmt.Errorf("%s: %w", c.name, err)
			}
			fmt.Printf("bench migrate-%s %d\n", c.name, m.stood.Nanoseconds())
			if c.busy == 0 {
				fmt.Printf("bench migrate-link-unused %d\n", m.unused)
			}
		}
	}
	return nil
}

// migration is what was measured.
type migration struct {
	stood  time.Duration
	unused int // of the wire's time, in thousandths, while memory was copied
}

func migrateOnce(busy int) (*migration, error) {
	h, err := host()
	if err != nil {
		return nil, err
	}
	var vms []*hv.VM
	defer func() {
		for _, vm := range vms {
			_ = vm.Close()
		}
	}()
	for _, name := range []string{"source", "target"} {
		vm, err := hv.New(h, hv.Config{Name: name, Memory: movedMemory, VCPUs: 1, Kernel: tiny.Fill(movedFilled, busy), DebugExit: true})
		if err != nil {
			return nil, err
		}
		vms = append(vms, vm)
	}
	from, to := vms[0], vms[1]
	out := newConsole("filled")
	from.Console().SetOutput(out.write)
	if err := from.Start(); err != nil {
		return nil, err
	}
	select {
	case <-out.seen:
	case <-time.After(travelTime):
		return nil, errors.New("the guest does not fill its memory")
	}
	a, b, err := newCable()
	if err != nil {
		return nil, err
	}
	served := make(chan error, 1)
	there := &taker{vm: to}
	go func() { served <- (&migrate.Destination{Host: there}).Serve(b) }()
	d, err := from.StartMigration(nil)
	if err != nil {
		return nil, err
	}
	m := &migration{}
	err = migrate.Send(context.Background(), a, migrate.Hello{ID: "one"}, outgoingVM{MigrationSource: d}, migrate.Options{
		ReportDowntime: func(t time.Duration) { m.stood = t },
		BeforeFreeze: func(migrate.Target) error {
			m.unused = 1000 - int(a.out.busy*1000/time.Since(there.ready))
			if busy > 0 {
				time.Sleep(rewriteTime)
			}
			return nil
		},
	})
	if err := errors.Join(err, <-served); err != nil {
		return nil, err
	}
	if to.State() != hv.StateRunning {
		return nil, fmt.Errorf("the VM is %v on the target", to.State())
	}
	return m, d.Commit("target")
}

// outgoingVM and incomingVM are the two ends of a migration that carries no
// network state.
type outgoingVM struct {
	*hv.MigrationSource
	migrate.NoNetwork
}

type incomingVM struct {
	*hv.MigrationDestination
	migrate.NoNetwork
}

// taker is a target that takes one VM.
type taker struct {
	vm    *hv.VM
	ready time.Time // when memory could come
}

func (t *taker) Name() string                      { return "target" }
func (t *taker) Obstacles(*migrate.Hello) []string { return nil }
func (t *taker) Prepare(*migrate.Hello, migrate.NextPart) (migrate.Incoming, error) {
	defer func() { t.ready = time.Now() }()
	a, err := t.vm.ReceiveMigration()
	return incomingVM{MigrationDestination: a}, err
}

func (t *taker) Follow(*migrate.Hello, migrate.Incoming, io.ReadWriteCloser) bool { return false }
func (t *taker) Rejoin(string) (func(io.ReadWriteCloser), error)                  { return nil, errors.ErrUnsupported }

func (t *taker) Ended(*migrate.Hello, bool)  {}
func (t *taker) Forget(string) error         { return nil }
func (t *taker) Hold(*migrate.Hello, bool)   {}
func (t *taker) Decided(*migrate.Hello) bool { return false }
func (t *taker) Stateless() bool             { return false }
