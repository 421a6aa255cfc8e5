package migration_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/node"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/storage/block"
)

// site is a machine whose power can be cut.
type site struct {
	*nodetest.Machine
	config string

	mu    sync.Mutex
	node  *node.Node // nil while it has no power
	dead  *node.Node // that had it last
	lines []io.Closer
}

func newSite(t *testing.T, config string, volumes ...string) *site {
	s := &site{Machine: nodetest.NewMachine(t, 64*mib), config: config}
	s.AddDisk(1 * mib)
	n, _ := s.NewNode(t, config)
	p, err := n.Pools.Find("main")
	require.NoError(t, err)
	require.NoError(t, p.Create(false))
	open, err := p.Use()
	require.NoError(t, err)
	for _, v := range volumes {
		require.NoError(t, open.Create(v, 256<<10))
	}
	s.node = n
	return s
}

// cut ends the node between two instructions, as far as its disks and others can tell.
func (s *site) cut() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.node == nil {
		return
	}
	s.CutPower()
	for _, l := range s.lines {
		_ = l.Close()
	}
	s.node, s.dead, s.lines = nil, s.node, nil
}

// powerOn starts the machine again if it has no power.
func (s *site) powerOn(t *testing.T, other *site) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.node != nil {
		return
	}
	_ = s.dead.Close() // it cannot write that down, and its memory comes back
	n, err := s.NewNode(t, s.config)
	require.NoError(t, err)
	s.node = n
	n.Migrations.FollowUp(func(string) migration.Dialer { return other.line(nil) })
	n.Autostart()
}

// line opens connections to the node, if it has power. seen may be nil.
func (s *site) line(seen func(message []byte)) migration.Dialer {
	return func(context.Context) (io.ReadWriteCloser, error) {
		s.mu.Lock()
		defer s.mu.Unlock()
		n := s.node
		if n == nil {
			return nil, errors.New("nobody answers")
		}
		a, b := net.Pipe()
		s.lines = append(s.lines, a, b)
		there := &seenLine{b, seen}
		go func() {
			_ = n.Migrations.Receive(there)
			_ = b.Close()
		}()
		return &seenLine{a, seen}, nil
	}
}

// seenLine tells of each write, before and after it.
type seenLine struct {
	net.Conn
	seen func(message []byte)
}

func (l *seenLine) Write(p []byte) (int, error) {
	if l.seen == nil {
		return l.Conn.Write(p)
	}
	l.seen(p)
	n, err := l.Conn.Write(p)
	l.seen(p)
	return n, err
}

// TestPowerIsCutAtEachStepOfAMove, or the line, before and after each message: the VM runs on
// exactly one node when both are up again, and the other one has nothing of it.
func TestPowerIsCutAtEachStepOfAMove(t *testing.T) {
	t.Parallel()
	for _, victims := range []string{"source", "target", "line", "source and target", "source, and the target later", "target, and the source later"} {
		t.Run(victims, func(t *testing.T) {
			t.Parallel()
			if testing.Short() && victims != "source" && victims != "target" {
				t.Skip("takes some seconds")
			}
			for _, stopped := range []bool{false, true} {
				if stopped && strings.Contains(victims, " ") {
					continue // it has the same records
				}
				here, there := 0, 0
				for step := 1; cutAt(t, victims, stopped, step, &here, &there); step++ {
				}
				require.Greater(t, here, 5)
				require.Positive(t, there)
			}
		})
	}
}

// cutAt is false if the VM has moved before that step came. A stopped VM has a snapshot.
func cutAt(t *testing.T, victims string, stopped bool, step int, here, there *int) (came bool) {
	synctest.Test(t, func(t *testing.T) {
		source, target := newSite(t, nodetest.Source, "web"), newSite(t, nodetest.Destination)
		content := bytes.Repeat([]byte("0123456789abcdef"), 1024)
		p, name, err := source.node.Pools.Volume("main/web")
		require.NoError(t, err)
		d, err := p.Volume(name)
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, content, 64<<10))
		require.NoError(t, block.Sync(d))
		require.NoError(t, d.Close())
		v, err := source.node.VMs.Find("web")
		require.NoError(t, err)
		volumes := []string{"web"}
		if stopped {
			require.NoError(t, source.node.Snapshots.Take(t.Context(), "web", "s", snapshot.Options{}))
			volumes = append(volumes, "web@s", "web@s+vm")
		} else {
			require.NoError(t, v.Start())
		}
		synctest.Wait()

		var mu sync.Mutex
		steps := 0
		open := target.line(func([]byte) {
			mu.Lock()
			defer mu.Unlock()
			steps++
			if steps != step {
				return
			}
			came = true
			switch victims {
			case "source", "source, and the target later":
				source.cut()
				target.hangUp()
			case "target", "target, and the source later":
				target.cut()
			case "line":
				target.hangUp()
			default:
				source.cut()
				target.cut()
			}
		})
		moved := make(chan error, 1)
		n := source.node
		go func() { moved <- n.Migrations.Migrate(t.Context(), "web", open, migration.Options{To: "second"}) }()
		synctest.Wait()
		switch victims { // the other one has no answer yet, or has just got it
		case "source, and the target later":
			target.cut()
		case "target, and the source later":
			source.cut()
		}
		time.Sleep(5 * time.Second)
		target.powerOn(t, source)
		time.Sleep(5 * time.Second)
		source.powerOn(t, target)
		time.Sleep(20 * time.Second)
		err = <-moved

		what := fmt.Sprintf("%s, step %d: the source says %v\n%v\n%v", victims, step, err, nodetest.Logged(source.node), nodetest.Logged(target.node))
		owner, other := source, target
		if _, err := source.node.VMs.Find("web"); err != nil {
			owner, other = target, source
			*there++
		} else {
			*here++
		}
		v, err = owner.node.VMs.Find("web")
		require.NoError(t, err, what)
		if stopped && v.Status().State != hv.StateRunning { // it starts with its node
			require.NoError(t, v.Start(), what)
		}
		require.Equal(t, hv.StateRunning, v.Status().State, what)
		require.Equal(t, len(volumes)/3, owner.node.Snapshots.Count("web"), what)
		_, err = other.node.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM, what)
		require.EqualValues(t, 64*mib, other.node.Memory.Usage().Free+usedByOwn(other), what)
		require.Empty(t, volumesOf(t, other), what)
		require.Equal(t, volumes, volumesOf(t, owner), what)

		require.NoError(t, v.Stop())
		p, name, err = owner.node.Pools.Volume("main/web")
		require.NoError(t, err)
		d, err = p.Volume(name)
		require.NoError(t, err)
		got := make([]byte, len(content))
		require.NoError(t, block.ReadAt(d, got, 64<<10))
		require.NoError(t, d.Close())
		require.True(t, bytes.Equal(content, got), what)
		require.NoError(t, source.node.Close())
		require.NoError(t, target.node.Close())
	})
	return came
}

// usedByOwn is the memory of the VM that only the target has.
func usedByOwn(s *site) uint64 {
	if v, err := s.node.VMs.Find("own"); err == nil && v.Status().State == hv.StateRunning {
		return v.Definition().Memory
	}
	return 0
}

// hangUp breaks the connections to the node.
func (s *site) hangUp() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, l := range s.lines {
		_ = l.Close()
	}
	s.lines = nil
}

func volumesOf(t *testing.T, s *site) (names []string) {
	p, err := s.node.Pools.Find("main")
	require.NoError(t, err)
	open, err := p.Use()
	require.NoError(t, err)
	for _, v := range open.Volumes() {
		names = append(names, v.Name)
	}
	return names
}

// TestAVMOfOpenFate does not start on a restarted node before the other one has answered,
// whoever asks for it; only deleting it ends the wait.
func TestAVMOfOpenFate(t *testing.T) {
	for _, deleted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			source, target := newSite(t, nodetest.Source, "web"), newSite(t, nodetest.Destination)
			v, err := source.node.VMs.Find("web")
			require.NoError(t, err)
			require.NoError(t, v.Start())
			open := target.line(func(message []byte) {
				if message[0] == 'g' { // go
					source.cut()
					target.cut()
				}
			})
			n := source.node
			go func() { _ = n.Migrations.Migrate(t.Context(), "web", open, migration.Options{To: "second"}) }()
			time.Sleep(time.Minute)
			source.powerOn(t, target)
			time.Sleep(time.Hour)
			v, err = source.node.VMs.Find("web")
			require.NoError(t, err)
			require.ErrorIs(t, v.Start(), hv.ErrMoving)
			require.NotEqual(t, hv.StateRunning, v.Status().State)
			require.Contains(t, nodetest.Logged(source.node), "warn VM web: second does not say whether it runs there, and is asked again until it does: nobody answers")
			if deleted {
				require.NoError(t, source.node.Editor.Delete("web", store.Any))
				require.Equal(t, []string{"web"}, volumesOf(t, source))
			}
			target.powerOn(t, source)
			time.Sleep(time.Minute)
			_, err = source.node.VMs.Find("web")
			if deleted {
				require.ErrorIs(t, err, errdefs.ErrNoVM)
				require.Equal(t, []string{"web"}, volumesOf(t, source), "they may be somebody's now")
			} else {
				require.NoError(t, err)
				require.Equal(t, hv.StateRunning, v.Status().State, "the target had not heard it")
			}
			require.NoError(t, source.node.Close())
			require.NoError(t, target.node.Close())
		})
	}
}
