package member_test

import (
	"context"
	"errors"
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/cluster/member"
	"ringo/hv"
	"ringo/node/errdefs"
	"ringo/node/migration"
)

// lineTo opens connections to a node. They break after the source has sent so many bytes, if
// that is not negative.
func lineTo(to *machine, after int) migration.Dialer {
	return func(context.Context) (io.ReadWriteCloser, error) {
		a, b := net.Pipe()
		go func() {
			_ = to.Node.Migrations.Receive(b)
			_ = b.Close()
		}()
		return &breaking{a, after}, nil
	}
}

type breaking struct {
	net.Conn
	left int
}

func (b *breaking) Write(p []byte) (int, error) {
	if b.left >= 0 {
		b.left -= len(p)
		if b.left < 0 {
			_ = b.Close()
			return 0, errors.New("cut")
		}
	}
	return b.Conn.Write(p)
}

// beforeHold does something when the target has all, and before the cluster decides.
type beforeHold struct {
	io.ReadWriteCloser
	do func()
}

func (b *beforeHold) Write(p []byte) (int, error) {
	if p[0] == 'c' {
		b.do()
	}
	return b.ReadWriteCloser.Write(p)
}

func text(m *machine, vm string) string {
	v, err := m.Node.VMs.Find(vm)
	require.NoError(m.rack.t, err)
	p := make([]byte, 1<<16)
	n, _ := v.Terminal().Read(p, 0)
	return string(p[:n])
}

// trio is a cluster of three with a VM that runs, and its node.
func trio(t *testing.T) (all []*machine, at *machine) {
	r := newRack(t)
	a, b, c := r.add("a"), r.add("b"), r.add("c")
	require.NoError(t, a.Create("office"))
	time.Sleep(5 * time.Second)
	b.join(t, a)
	c.join(t, a)
	require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))
	time.Sleep(5 * time.Second)
	at = owner(t, "web", a, b, c)
	require.Equal(t, "ready\r\n", text(at, "web"))
	return []*machine{a, b, c}, at
}

func other(all []*machine, than *machine) *machine {
	for _, m := range all {
		if m != than {
			return m
		}
	}
	return nil
}

func TestMigrate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		for range 5 {
			to := other(all, at)
			require.ErrorIs(t, to.Migrate(t.Context(), "web", at.name, nil, migration.Options{}), state.ErrNotFound, "it is not there")
			require.ErrorIs(t, at.Migrate(t.Context(), "web", "nobody", nil, migration.Options{}), state.ErrNotFound)
			require.NoError(t, at.Migrate(t.Context(), "web", to.name, lineTo(to, -1), migration.Options{}))
			time.Sleep(time.Second)
			require.Same(t, to, owner(t, "web", all...))
			_, err := at.Node.VMs.Find("web")
			require.ErrorIs(t, err, errdefs.ErrNoVM)
			v, err := to.Node.VMs.Find("web")
			require.NoError(t, err)
			v.Terminal().Type([]byte("x"))
			synctest.Wait()
			require.Equal(t, "x", text(to, "web"), "it goes on, and does not start anew")
			at = to
		}
		v, err := at.Node.VMs.Find("web")
		require.NoError(t, err)
		v.Terminal().Type([]byte("Q"))
		time.Sleep(5 * time.Second)
		require.False(t, at.Member.VM("web").On, "its node knows that it has turned itself off")
		for _, m := range all {
			m.cut()
		}
	})
}

// TestTheLineOfAMigrationBreaks at many places: the VM goes on on one node, and is nowhere
// else.
func TestTheLineOfAMigrationBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		stays, goes := 0, 0
		for after := 0; goes < 2; after = after*5/4 + 500 {
			to := other(all, at)
			err := at.Migrate(t.Context(), "web", to.name, lineTo(to, after), migration.Options{})
			time.Sleep(time.Second)
			now := owner(t, "web", all...)
			if err != nil {
				require.Same(t, at, now, "after %d bytes", after)
				stays++
			} else {
				require.Same(t, to, now)
				goes++
			}
			for _, m := range all {
				if m != now {
					require.EqualValues(t, 64*mib, m.Node.Memory.Usage().Free)
				}
			}
			v, err := now.Node.VMs.Find("web")
			require.NoError(t, err)
			require.Equal(t, hv.StateRunning, v.Status().State)
			at = now
		}
		require.Greater(t, stays, 5)
		for _, m := range all {
			m.cut()
		}
	})
}

// TestTheTargetIsReadyAndTheLineBreaks: the source does not know it, and keeps the VM.
func TestTheTargetIsReadyAndTheLineBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		to := other(all, at)
		err := at.Migrate(t.Context(), "web", to.name, func(ctx context.Context) (io.ReadWriteCloser, error) {
			c, err := lineTo(to, -1)(ctx)
			return &afterHold{c}, err
		}, migration.Options{})
		require.Error(t, err)
		time.Sleep(time.Second)
		require.Same(t, at, owner(t, "web", all...))
		_, err = to.Node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.EqualValues(t, 64*mib, to.Node.Memory.Usage().Free)
		require.NoError(t, at.Migrate(t.Context(), "web", to.name, lineTo(to, -1), migration.Options{}))
		time.Sleep(time.Second)
		for _, m := range all {
			m.cut()
		}
	})
}

// afterHold is a line that breaks when the target has been told to be ready.
type afterHold struct{ io.ReadWriteCloser }

func (b *afterHold) Write(p []byte) (int, error) {
	n, err := b.ReadWriteCloser.Write(p)
	if p[0] == 'c' {
		_ = b.Close()
	}
	return n, err
}

// TestMigrateWithoutMost: nobody can decide where the VM is, so it stands still until they
// are back, and goes on where it was.
func TestMigrateWithoutMost(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		to := other(all, at)
		var third *machine
		for _, m := range all {
			if m != at && m != to {
				third = m
			}
		}
		line := func(ctx context.Context) (io.ReadWriteCloser, error) {
			c, err := lineTo(to, -1)(ctx)
			return &beforeHold{c, func() {
				third.cut()
				to.Member.Close()
			}}, err
		}
		err := at.Migrate(t.Context(), "web", to.name, line, migration.Options{})
		require.ErrorIs(t, err, member.ErrInDoubt)
		require.Nil(t, owner(t, "web", all...))
		third.boot()
		time.Sleep(20 * time.Second)
		require.Same(t, at, owner(t, "web", all...))
		require.Equal(t, "ready\r\n", text(at, "web"), "it has not started anew")
		for _, m := range all {
			m.cut()
		}
	})
}

// TestShutdownReachesAVMThatStays: the node begins to power off while the VM is frozen.
func TestShutdownReachesAVMThatStays(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		all, at := trio(t)
		to, took := other(all, at), make(chan time.Duration, 1)
		require.ErrorIs(t, at.Migrate(t.Context(), "web", at.name, nil, migration.Options{}), member.ErrSameNode)
		dial := func(ctx context.Context) (io.ReadWriteCloser, error) {
			c, err := lineTo(to, -1)(ctx)
			return &beforeHold{c, func() {
				go func(begin time.Time) {
					_ = at.Node.VMs.ShutDown(t.Context())
					took <- time.Since(begin)
				}(time.Now())
				time.Sleep(time.Second)
				_ = c.Close()
			}}, err
		}
		require.Error(t, at.Migrate(t.Context(), "web", to.name, dial, migration.Options{}))
		require.Less(t, <-took, 10*time.Second, "the guest was asked, and not turned off after a minute")
		for _, m := range all {
			m.cut()
		}
	})
}
