package node_test

import (
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"ringo/node/store"
	"ringo/node/vm"
)

func TestChangesNameTheVMsThatTheyConcern(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRenameRack(t)
		require.True(t, r.VMs.ChangesAfter(0).All)
		web := r.define("web")
		changesOf := func(act func()) (all bool, names []string) {
			synctest.Wait()
			seen := r.VMs.LastChange()
			act()
			synctest.Wait()
			changes := r.VMs.ChangesAfter(seen)
			for _, v := range changes.VMs {
				names = append(names, v.Name())
			}
			return changes.All, names
		}
		requireOnly := func(want string, act func()) {
			all, names := changesOf(act)
			require.False(t, all)
			require.Equal(t, []string{want}, names)
		}
		requireAll := func(act func()) {
			all, _ := changesOf(act)
			require.True(t, all)
		}
		define := func(text, seen string) func() {
			return func() { require.NoError(t, r.Editor.Define("db", []byte(text), seen)) }
		}
		power := func(act func(*vm.VM) error) func() {
			return func() { require.NoError(t, act(web)) }
		}

		requireOnly("db", define("{name: db, memory: 8M, kernel: talk}", ""))
		requireOnly("db", define("{name: db, memory: 4M, kernel: talk}", store.Any))
		requireOnly("web", power((*vm.VM).Start))
		requireOnly("web", power((*vm.VM).Stop))
		requireAll(func() { require.NoError(t, r.Editor.Rename(web, "www")) })
		requireAll(func() { require.NoError(t, r.Editor.Delete("db", store.Any)) })
	})
}
