package store_test

import (
	"context"
	"math/rand/v2"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/devices/tpm/tpmtest"
	"ringo/hv"
	"ringo/machine/nvram"
	"ringo/node"
	"ringo/node/migration"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
	"ringo/node/store"
	"ringo/node/vm"
	"ringo/storage/state"
)

const withTPM = "{name: desk, memory: 8M, firmware: uefi, tpm: true}"

func storedTPM(t *testing.T, n *node.Node, name string) string {
	return tpmtest.Written(stored(t, n, name).TPM)
}

// startWithTPM starts desk, whose guest writes a secret to its TPM.
func startWithTPM(t *testing.T, n *node.Node, secret string) *vm.VM {
	require.NoError(t, n.Editor.Define("desk", []byte(withTPM), store.Any))
	v := find(t, n, "desk")
	require.NoError(t, v.Start())
	nodetest.AskTPM(t, n, "desk", tpmtest.Write, secret)
	require.Equal(t, secret, storedTPM(t, n, "desk"), "when the command is answered")
	return v
}

func TestTPMIsStoredDespiteAFullFlash(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Source, "web")
		require.NoError(t, n.Editor.Define("desk", []byte(withTPM), ""))
		v, noise := find(t, n, "desk"), make([]byte, nvram.MaxStored)
		_, _ = rand.NewChaCha8([32]byte{}).Read(noise)
		setVariables(t, v, []byte("old"))
		setVariables(t, v, noise)
		startWithTPM(t, n, "key")
		require.ErrorIs(t, v.NVRAM().Problem(), vm.ErrNVRAMSize)
		require.Equal(t, "old", string(stored(t, n, "desk").Variables[:3]))
	})
}

func TestTPMFollowsRevertAndClone(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Source, "web")
		require.NoError(t, n.Editor.Define("desk", []byte(uefi), ""))
		require.NoError(t, nodetest.Take(t, n, "desk", "without", true))
		v := startWithTPM(t, n, "old")
		require.NoError(t, nodetest.Take(t, n, "desk", "disks", true))
		require.NoError(t, nodetest.Take(t, n, "desk", "memory", false))

		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "new")
		require.NoError(t, nodetest.Revert(t, n, "desk", "memory"))
		require.Equal(t, "\x02", nodetest.AskTPM(t, n, "desk", tpmtest.Count, ""), "its volatile state")
		require.Equal(t, "old", storedTPM(t, n, "desk"))
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "new")
		require.NoError(t, nodetest.Revert(t, n, "desk", "disks"))
		require.Equal(t, "old", storedTPM(t, n, "desk"))
		require.NoError(t, nodetest.Revert(t, n, "desk", "without"))
		require.False(t, v.Latest().TPM)
		require.Equal(t, "old", storedTPM(t, n, "desk"), "a snapshot without a TPM discards none")

		require.NoError(t, nodetest.Clone(t, n, "desk", "copy"))
		require.Nil(t, stored(t, n, "copy").TPM)
	})
}

func TestTPMFollowsLiveMigration(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, other := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		v := startWithTPM(t, n, "old")
		require.NoError(t, v.Pause(t.Context()))
		nodetest.TPM(t, n, "desk").Send(tpmtest.Message(tpmtest.Slow, "\x09new"))
		require.NoError(t, n.Migrations.Migrate(t.Context(), "desk", nodetest.Dialer(other, nil), migration.Options{To: "second"}))
		require.Equal(t, "old", storedTPM(t, other, "desk"))
		v = find(t, other, "desk")
		require.NoError(t, v.Resume())
		nodetest.AwaitTPM(t, nodetest.TPM(t, other, "desk"))
		require.Equal(t, "new", storedTPM(t, other, "desk"), "the command in flight")

		require.NoError(t, v.Stop())
		require.NoError(t, other.Editor.Define("desk", []byte(uefi), store.Any))
		require.NoError(t, v.Start())
		require.NoError(t, other.Migrations.Migrate(t.Context(), "desk", nodetest.Dialer(n, nil), migration.Options{To: "first"}))
		require.Equal(t, "new", storedTPM(t, n, "desk"), "a TPM that is not in use")
		v = find(t, n, "desk")
		require.NoError(t, v.Stop())
		require.NoError(t, n.Editor.Define("desk", []byte(withTPM), store.Any))
		require.NoError(t, v.Start())
		require.Equal(t, "new", nodetest.AskTPM(t, n, "desk", tpmtest.Read, ""))
	})
}

func TestSettingsWithoutTheVMKeepItsTPM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState)
		before, _, err := n.Config.Text()
		require.NoError(t, err)
		require.NoError(t, startWithTPM(t, n, "key").Stop())
		_, err = n.Editor.Preview(before, store.Any)
		require.ErrorIs(t, err, vm.ErrTPM)
		require.ErrorIs(t, n.Editor.Apply(before, store.Any), vm.ErrTPM)

		n, err = nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.NoError(t, err)
		if v := find(t, n, "desk"); v.Machine().State() != hv.StateRunning {
			require.NoError(t, v.Start())
		}
		require.Equal(t, "key", nodetest.AskTPM(t, n, "desk", tpmtest.Read, ""))
		require.NotContains(t, strings.Join(nodetest.Logged(n), "\n"), "TPM is lost")
	})
}

func TestTPMWithoutAStoreIsWarnedOf(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, n := nodetest.Load(t, 64*mib, "{}")
		startWithTPM(t, n, "key")
		require.Contains(t, strings.Join(nodetest.Logged(n), "\n"), "its TPM is lost when the node restarts")
	})
}

// fillStore leaves no room for another NVRAM record.
func fillStore(t *testing.T, n *node.Node) {
	require.NoError(t, n.Editor.Define("filler", []byte("{name: filler, memory: 8M, kernel: talk}"), ""))
	s := n.Config.Store()
	for size := 256 << 10; size > 0; size /= 2 {
		_ = s.SetNVRAM("filler", append(s.NVRAM("filler"), make([]byte, size)...))
	}
	require.Error(t, s.SetNVRAM("other", make([]byte, 3)))
}

func TestTPMStaysUnlessTheDestinationStoresIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, other := nodetest.WithPool(t, nodetest.Source, "web"), nodetest.WithPool(t, nodetest.Destination)
		startWithTPM(t, n, "key")
		fillStore(t, other)
		err := n.Migrations.Migrate(t.Context(), "desk", nodetest.Dialer(other, nil), migration.Options{To: "second"})
		require.ErrorContains(t, err, "node.state")
		require.Equal(t, "key", nodetest.AskTPM(t, n, "desk", tpmtest.Read, ""))
		require.Equal(t, "key", storedTPM(t, n, "desk"))
	})
}

func TestTPMDoesNotMigrateToANodeWithoutAStore(t *testing.T) {
	for _, definition := range []string{withTPM, uefi} { // the second keeps the TPM, unused
		synctest.Test(t, func(t *testing.T) {
			n := nodetest.WithPool(t, nodetest.Source, "web")
			other := nodetest.WithPool(t, strings.Replace(nodetest.Destination, ", state: sdb", "", 1))
			v := startWithTPM(t, n, "key")
			require.NoError(t, v.Stop())
			require.NoError(t, n.Editor.Define("desk", []byte(definition), store.Any))
			require.NoError(t, v.Start())
			err := n.Migrations.Migrate(t.Context(), "desk", nodetest.Dialer(other, nil), migration.Options{To: "second"})
			require.ErrorContains(t, err, "node.state")
			require.Equal(t, "key", storedTPM(t, n, "desk"))
			require.NoError(t, v.Pause(t.Context()), "it runs on")
		})
	}
}

func TestCloneAndRevertFailUnlessTheTPMIsStored(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Source, "web")
		v := startWithTPM(t, n, "a key that takes more room than none: 7Qx9-Lm2v-Zk4b-Hs8w-Pd3n-Yt6c")
		require.NoError(t, nodetest.Take(t, n, "desk", "larger", true))
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "")
		require.NoError(t, v.Stop())
		fillStore(t, n)

		c, err := n.Clones.Clone("desk", "copy", snapshot.CloneOptions{})
		require.NoError(t, err)
		c.KeepTPM = true
		require.ErrorIs(t, c.Run(t.Context(), func(uint64) {}), state.ErrTooMuch)
		_, err = n.VMs.Find("copy")
		require.Error(t, err)
		require.ErrorContains(t, nodetest.Revert(t, n, "desk", "larger"), "repeat the revert")
	})
}

func TestCloneOfARunningVMHasTheTPMOfItsDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Source, "web", "desk")
		nodetest.Mark(t, n, "main/desk", 1)
		require.NoError(t, n.Editor.Define("desk", []byte("{name: desk, memory: 8M, firmware: uefi, tpm: true, agent: true, disks: [{volume: main/desk}]}"), ""))
		require.NoError(t, find(t, n, "desk").Start())
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "old")
		c, err := n.Clones.Clone("desk", "copy", snapshot.CloneOptions{})
		require.NoError(t, err)
		c.KeepTPM = true
		require.NoError(t, c.Run(t.Context(), func(uint64) { nodetest.AskTPM(t, n, "desk", tpmtest.Write, "new") }))
		require.Equal(t, []string{"new", "old"}, []string{storedTPM(t, n, "desk"), storedTPM(t, n, "copy")})
	})
}

// observedContext calls a function whenever it is asked for its error.
type observedContext struct {
	context.Context
	observe func()
}

func (c observedContext) Err() error {
	c.observe()
	return c.Context.Err()
}

// A guest runs on while its agent freezes the file systems. The context is checked after that.
func TestSnapshotHasTheTPMOfItsDisks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := nodetest.WithPool(t, nodetest.Source, "web")
		startWithTPM(t, n, "old")
		ctx := observedContext{t.Context(), sync.OnceFunc(func() { nodetest.AskTPM(t, n, "desk", tpmtest.Write, "at the pause") })}
		require.NoError(t, n.Snapshots.Take(ctx, "desk", "one", snapshot.Options{DisksOnly: true}))
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "later")
		require.NoError(t, nodetest.Revert(t, n, "desk", "one"))
		require.Equal(t, "at the pause", storedTPM(t, n, "desk"))
	})
}

// The image's own advice, tpm: false, must not cost the VM its TPM.
func TestTPMOfAVMThatTheNodeCouldNotLoad(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m, n := nodetest.Load(t, 64*mib, nodetest.OneVMWithState)
		require.NoError(t, startWithTPM(t, n, "key").Stop())
		m.Host.HV.NewTPM = nil
		n, err := nodetest.Restart(t, m, n, nodetest.OneVMWithState)
		require.ErrorContains(t, err, "tpm: false")
		require.NoError(t, nodetest.Replace(t, n, "tpm: true", "tpm: false"))
		require.NoError(t, find(t, n, "desk").Start())
		time.Sleep(2 * time.Second)
		require.Equal(t, "key", storedTPM(t, n, "desk"))
	})
}

func TestBundleWithoutTheVMKeepsItsTPM(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const without = "node: {state: sda}\n"
		const with = without + "vms: [" + withTPM + "]"
		m, n := nodetest.Load(t, 64*mib, with)
		require.NoError(t, find(t, n, "desk").Start())
		nodetest.AskTPM(t, n, "desk", tpmtest.Write, "key")
		n, err := nodetest.Restart(t, m, n, without)
		require.NoError(t, err)
		require.Contains(t, strings.Join(nodetest.Logged(n), "\n"), "VM desk: the bundle lacks it")
		require.False(t, find(t, n, "desk").Definition().Autostart)
		require.NoError(t, n.Editor.Define("other", []byte("{name: other, memory: 8M, firmware: uefi}"), ""))
		n, err = nodetest.Restart(t, m, n, with)
		require.NoError(t, err)
		require.Equal(t, "key", storedTPM(t, n, "desk"))
	})
}
