package member_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/cluster/core/state"
	"ringo/devices/tpm/tpmtest"
	"ringo/node/health"
	"ringo/node/nodetest"
	"ringo/node/snapshot"
)

func (m *machine) defineLarge(t *testing.T, name string) error {
	text := "{name: " + name + ", memory: 8M, kernel: talk}\n#" + strings.Repeat("x", 60<<10)
	return m.Define(t.Context(), state.VM{Name: name, Definition: text})
}

// fill defines VMs until one is refused, and returns how many have fitted.
func (m *machine) fill(t *testing.T, prefix string) int {
	for i := 0; ; i++ {
		if err := m.defineLarge(t, fmt.Sprint(prefix, i)); err != nil {
			require.ErrorIs(t, err, state.ErrFull)
			return i
		}
		time.Sleep(time.Second)
	}
}

func (m *machine) nearLimit() bool {
	return slices.ContainsFunc(m.Problems(), func(p health.Problem) bool { return p.Kind == health.Limit })
}

// occupy takes most of the free space of the node's pool, and returns a function that frees it.
func (m *machine) occupy(t *testing.T, leave uint64) (free func()) {
	p, _, err := m.Node.Pools.Volume("main/")
	require.NoError(t, err)
	_, room := p.Space()
	size := (room - leave) &^ (mib - 1)
	require.NoError(t, p.Import("ballast", size, bytes.NewReader(bytes.Repeat([]byte{1}, int(size)))))
	return func() { require.NoError(t, p.Delete("ballast")) }
}

func TestTheLogGrowsWhenItsPoolHasRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRack(t)
		a, b := r.add("a"), r.add("b")
		defer cutAll(a, b)
		freeA, freeB := a.occupy(t, 3*mib), b.occupy(t, 3*mib)
		gather(t, a, b)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "web", Definition: web, On: true}))

		require.Greater(t, b.fill(t, "first"), 2)
		require.True(t, a.nearLimit())
		owner(t, "web", a, b)

		freeA()
		time.Sleep(time.Minute)
		require.ErrorContains(t, a.defineLarge(t, "more"), "the cluster's log on b")
		freeB()
		time.Sleep(time.Minute)
		require.False(t, a.nearLimit())
		require.NoError(t, a.defineLarge(t, "more"))

		for _, m := range []*machine{a, b} {
			m.cut()
			m.boot()
			time.Sleep(15 * time.Second)
			require.NotNil(t, m.VM("more"))
			require.Zero(t, m.said("joins it again"))
		}
	})
}

func TestANewMemberGrowsItsLogForTheState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		b := a.rack.add("b")
		defer b.cut()
		for i := range 10 {
			require.NoError(t, a.defineLarge(t, fmt.Sprint("vm", i)))
		}
		free := b.occupy(t, 3*mib)
		time.AfterFunc(time.Second, free)
		b.join(t, a)
		time.Sleep(15 * time.Second)
		require.NotNil(t, b.VM("vm9"))
		require.Empty(t, b.Problems())
	})
}

// fillToTheBrim defines ever smaller VMs until none fits.
func (m *machine) fillToTheBrim(t *testing.T) {
	for i, size := 0, 60<<10; size > 0; i++ {
		name := fmt.Sprint("filler", i)
		text := "{name: " + name + ", memory: 8M, kernel: talk}\n#" + strings.Repeat("x", size)
		if err := m.Define(t.Context(), state.VM{Name: name, Definition: text}); err != nil {
			require.ErrorIs(t, err, state.ErrFull)
			size /= 2
		}
		time.Sleep(time.Second)
	}
}

func TestAVMWithATPMStartsInAFullCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		a.occupy(t, mib)
		require.NoError(t, a.Define(t.Context(), state.VM{Name: "desk", Definition: "{name: desk, memory: 8M, firmware: uefi, tpm: true}"}))
		a.fillToTheBrim(t)
		require.NoError(t, a.SetPower(t.Context(), "desk", true))
		time.Sleep(10 * time.Second)
		owner(t, "desk", a)
		nodetest.AskTPM(t, a.Node, "desk", tpmtest.Write, "secret")
		require.Equal(t, "secret", writtenTo(t, a.VM("desk").NVRAM.Content))
	})
}

func TestARunningVMStoresItsVariablesInAFullCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := single(t)
		a.occupy(t, mib)
		startDesk(t, a)
		a.fillToTheBrim(t)
		content := program(t, a, 2048)
		time.Sleep(time.Minute)
		require.NoError(t, a.SetPower(t.Context(), "desk", false))
		time.Sleep(time.Minute)
		require.Empty(t, a.VM("desk").Owner)
		require.True(t, bytes.Equal(content, a.VM("desk").NVRAM.Content), "the variables are lost")
	})
}

func TestDeletingAVolumeMakesRoomForAVM(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		for i := range 4 {
			require.NoError(t, x.a.pool().Create(fmt.Sprint("old", i), mib))
		}
		x.a.occupy(t, mib)
		x.a.fillToTheBrim(t)
		for i := range 4 {
			require.NoError(t, x.a.pool().MoveToTrash(fmt.Sprint("old", i)))
		}
		time.Sleep(time.Minute)
		require.ErrorIs(t, x.a.defineLarge(t, "large"), state.ErrFull)
		require.Len(t, x.a.pool().Trash(), 4, "their room would not have been enough")
		require.ErrorIs(t, x.a.Define(t.Context(), state.VM{Name: "web", Definition: web, Version: 7}), state.ErrFull)
		require.Len(t, x.a.pool().Trash(), 4, "the definition is stale")
		require.NoError(t, x.a.Define(t.Context(), state.VM{Name: "web", Definition: web}))
		require.NotEmpty(t, x.a.pool().Trash())
	})
}

func TestAHibernatedVMResumesInAFullCluster(t *testing.T) {
	onPool(t, func(t *testing.T, x *array) {
		require.NoError(t, x.a.startOwn("web", onVolume))
		require.NoError(t, x.a.Node.Hibernation.Hibernate(t.Context(), x.a.vm("web"), snapshot.Options{Progress: func(uint64) {}}))
		x.a.occupy(t, mib)
		x.a.fillToTheBrim(t)
		require.NoError(t, x.a.vm("web").Start())
	})
}
