package migration_test

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/hv"
	"ringo/hv/migrate"
	"ringo/network/ether"
	"ringo/network/nettest"
	"ringo/node/errdefs"
	"ringo/node/migration"
	"ringo/node/network"
	"ringo/node/nodetest"
	"ringo/node/vm"
	"ringo/storage/block"
)

const mib = 1 << 20

func TestMoveBetweenNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		v, err := first.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		synctest.Wait()
		v.Terminal().Type([]byte("abc"))
		synctest.Wait()
		open := nodetest.Dialer(second, nil)
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", open, migration.Options{To: "second", Check: true}))
		require.Len(t, second.VMs.List(), 1, "a check leaves nothing")

		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", open, migration.Options{To: "second"}))
		synctest.Wait()
		_, err = first.VMs.Find("web")
		require.ErrorIs(t, err, errdefs.ErrNoVM)
		require.ErrorIs(t, v.Start(), errdefs.ErrNoVM)
		require.EqualValues(t, 64*mib, first.Memory.Usage().Free)
		_, _, err = first.Pools.Volume("main/web")
		require.NoError(t, err)
		p, _ := first.Pools.Find("main")
		open1, _ := p.Use()
		require.Empty(t, open1.Volumes(), "it went with the VM")

		w, err := second.VMs.Find("web")
		require.NoError(t, err)
		require.Equal(t, hv.StateRunning, w.Status().State)
		w.Terminal().Type([]byte("def"))
		synctest.Wait()
		require.Equal(t, "def", nodetest.Output(w), "it goes on, and does not start anew")
		require.EqualValues(t, 56*mib-48<<10, second.Memory.Usage().Free, "the disk for cloud-init takes 48K")
		require.Contains(t, nodetest.Logged(second), "info VM web: has migrated here from first")
		require.NoError(t, w.Stop())
		require.NoError(t, w.Start())
		synctest.Wait()
		require.Equal(t, "defready\r\n", nodetest.Output(w))
	})
}

// TestDisksMove: what is on a volume comes along.
func TestDisksMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		content := bytes.Repeat([]byte("0123456789abcdef"), 1024)
		p, name, err := first.Pools.Volume("main/web")
		require.NoError(t, err)
		d, err := p.Volume(name)
		require.NoError(t, err)
		require.NoError(t, block.WriteAt(d, content, 64<<10))
		require.NoError(t, d.Close())
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		w, err := second.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, w.Stop())
		p, name, err = second.Pools.Volume("main/web")
		require.NoError(t, err)
		d, err = p.Volume(name)
		require.NoError(t, err)
		got := make([]byte, len(content))
		require.NoError(t, block.ReadAt(d, got, 64<<10))
		require.True(t, bytes.Equal(content, got))
		require.NoError(t, d.Close())
	})
}

// TestMoveBackToEarlierOwner: a node that was cut off takes a VM in once it has heard that its
// own copy is nobody's any more.
func TestMoveBackToEarlierOwner(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		old, err := second.HA.Add("web", "web", []byte("name: web\nmemory: 8M\nkernel: talk\n"), 0, nil, func(error) {}, func(*vm.VM) error { return nil })
		require.NoError(t, err)
		err = first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{})
		require.ErrorContains(t, err, "has a VM web already")
		require.Equal(t, hv.StateRunning, v.Status().State)

		time.AfterFunc(3*time.Second, func() { second.HA.Destroy(old) })
		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		w, err := second.VMs.Find("web")
		require.NoError(t, err)
		require.Equal(t, hv.StateRunning, w.Status().State)
	})
}

// TestMoveObstacles: all that is in the way is said at once, and nothing has changed.
func TestMoveObstacles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, `
node: {name: second}
pools: [{name: main, device: sda}]
vms:
  - {name: own, memory: 8M, kernel: deaf}
`)
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		synctest.Wait()
		var o migrate.PrecheckError
		err := first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{})
		require.ErrorAs(t, err, &o)
		require.ErrorContains(t, err, "lacks the file talk")
		require.Equal(t, hv.StateRunning, v.Status().State)
		v.Terminal().Type([]byte("x"))
		synctest.Wait()
		require.Equal(t, "ready\r\nx", nodetest.Output(v))
		require.Len(t, second.VMs.List(), 1)

		third := nodetest.WithPool(t, "pools: [{name: main, device: sda}]\nvms: [{name: own, memory: 56M, kernel: talk}]\n")
		own, _ := third.VMs.Find("own")
		require.NoError(t, own.Start())
		err = first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(third, nil), migration.Options{})
		require.ErrorAs(t, err, &o)
		require.ErrorContains(t, err, "networks defines no network")
	})
}

// TestMoveWithoutAPlaceForSettings: a node that would start the VM again after a restart
// does not let it go.
func TestMoveWithoutAPlaceForSettings(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, nodetest.OneVM)
		require.NoError(t, n.VMs.List()[0].Start())
		err := n.Migrations.Migrate(t.Context(), "demo", nil, migration.Options{})
		require.ErrorContains(t, err, "node: {state: DEVICE}")
	})
}

// TestTheLineOfAMoveBreaks at many places: the VM runs on one node, and the other has
// nothing of it.
func TestTheLineOfAMoveBreaks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := 0, 0
		for after := 0; there == 0 || here == 0 || after < 1; after = after*5/4 + 700 {
			first, second := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
			v, _ := first.VMs.Find("web")
			require.NoError(t, v.Start())
			synctest.Wait()
			err := first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, func(n int) int {
				if n == 1 {
					return after
				}
				return -1
			}), migration.Options{})
			synctest.Wait()
			if err == nil {
				there++
				w, err := second.VMs.Find("web")
				require.NoError(t, err)
				require.Equal(t, hv.StateRunning, w.Status().State)
				_, err = first.VMs.Find("web")
				require.ErrorIs(t, err, errdefs.ErrNoVM)
			} else {
				here++
				require.Equal(t, hv.StateRunning, v.Status().State)
				_, err = second.VMs.Find("web")
				require.ErrorIs(t, err, errdefs.ErrNoVM)
				require.EqualValues(t, 64*mib, second.Memory.Usage().Free)
				p, _ := second.Pools.Find("main")
				open, _ := p.Use()
				require.Empty(t, open.Volumes())
			}
			require.NoError(t, first.Close())
			require.NoError(t, second.Close())
		}
		require.Greater(t, here, 5)
	})
}

// TestMoveIsCanceled: the VM stays.
func TestMoveIsCanceled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := nodetest.WithPool(t, nodetest.Source, "web")
		v, _ := first.VMs.Find("web")
		require.NoError(t, v.Start())
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		err := first.Migrations.Migrate(ctx, "web", func(context.Context) (io.ReadWriteCloser, error) {
			a, _ := net.Pipe() // nobody reads
			return a, nil
		}, migration.Options{})
		require.Error(t, err)
		require.Equal(t, hv.StateRunning, v.Status().State)
	})
}

// TestTheNetworkHearsOfAMove when the VM runs on the other node, and not before: until then
// its frames must go where it is.
func TestTheNetworkHearsOfAMove(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		first := nodetest.WithPool(t, nodetest.Source, "web")
		near, far := nettest.Cable()
		outside := &nettest.Sink{Takes: nettest.All}
		far.Connect(outside)
		m := nodetest.NewMachine(t, 64*mib)
		m.AddDisk(1 * mib)
		m.Host.NICs = []network.NIC{{Name: "eth0", MAC: ether.MAC{2, 0, 0, 0, 0, 1}, Link: near}}
		second, err := m.NewNode(t, strings.Replace(nodetest.Destination, "{name: lan}", "{name: lan, uplinks: [eth0]}", 1))
		require.ErrorContains(t, err, "pool create main")
		p, err := second.Pools.Find("main")
		require.NoError(t, err)
		require.NoError(t, p.Create(false))
		v, err := first.VMs.Find("web")
		require.NoError(t, err)
		require.NoError(t, v.Start())
		synctest.Wait()

		ended := errors.New("not this time")
		err = first.Migrations.Migrate(t.Context(), "web", func(ctx context.Context) (io.ReadWriteCloser, error) {
			line, err := nodetest.Dialer(second, nil)(ctx)
			return &beforeGo{line, ended}, err
		}, migration.Options{})
		require.ErrorIs(t, err, ended)
		synctest.Wait()
		require.Zero(t, announced(outside))

		require.NoError(t, first.Migrations.Migrate(t.Context(), "web", nodetest.Dialer(second, nil), migration.Options{}))
		synctest.Wait()
		require.Equal(t, 1, announced(outside))
	})
}

// announced counts the RARP requests that have come, by which a switch tells who is behind it.
func announced(to *nettest.Sink) (n int) {
	for _, f := range to.Take() {
		if f.Data[12] == 0x80 && f.Data[13] == 0x35 {
			n++
		}
	}
	return n
}

// beforeGo is a line that is not there any more for "go".
type beforeGo struct {
	io.ReadWriteCloser
	err error
}

func (l *beforeGo) Write(p []byte) (int, error) {
	if p[0] == 's' { // the state, after which nothing but "go" is missing
		_ = l.Close()
		return 0, l.err
	}
	return l.ReadWriteCloser.Write(p)
}
