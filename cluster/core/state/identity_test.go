package state

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
	"ringo/internal/vmid"
	"ringo/storage/catalog"
)

// throughLog applies a change as a member reads it from the log.
func throughLog(t *testing.T, s *State, c Change) error {
	decoded, err := DecodeChange(c.Encode())
	require.NoError(t, err)
	_, err = s.Apply(decoded, 1)
	return err
}

func finalize(t *testing.T, s *State) {
	ids := &AssignIDs{Seed: "seed", Time: time.Unix(1800000000, 0), UUIDs: map[string]string{"web": "1-2"}}
	require.NoError(t, throughLog(t, s, Change{Policy: &Policy{Level: release.Level05, Version: s.Policy.Version}, AssignIDs: ids}))
}

func newVM(name string) *VM {
	id := vmid.New()
	return &VM{Name: name, Identity: id.Identity(), FixedKey: string(id)}
}

func renamed(v *VM, to string) *VM {
	next := *v
	next.Name, next.Identity = to, v.Identity.Renamed(v.Name, to)
	return &next
}

func TestFinalizingGivesEachVMAnIDInOneEntry(t *testing.T) {
	s, other := cluster(t), cluster(t)
	mark := vmid.Identity(vmid.New())
	for _, s := range []*State{s, other} {
		require.NoError(t, throughLog(t, s, Change{Define: &VM{Name: "db", Identity: mark}}))
		require.NoError(t, throughLog(t, s, Change{Define: &VM{Name: "twin", Identity: mark}}))
		require.NoError(t, throughLog(t, s, Change{AssignIDs: &AssignIDs{Seed: "early"}}))
		require.Empty(t, s.Named("web").Identity, "the upgrade is not final")
		finalize(t, s)
	}
	require.Equal(t, s.Encode(), other.Encode())
	web := s.Named("web")
	require.Equal(t, "web", web.Key(), "its lease and its volumes go by that")
	require.Equal(t, "1-2", web.Identity.Claim().UUID)
	require.Same(t, web, s.Named(web.Identity.ID().Selector()))
	require.EqualValues(t, mark, s.Named("db").Identity.ID())
	require.NotEqualValues(t, mark, s.Named("twin").Identity.ID())

	id := web.Identity.ID()
	require.NoError(t, throughLog(t, s, Change{Define: &VM{Name: "web", Version: 1, Definition: "proposed before"}}))
	require.Equal(t, id, s.Named("web").Identity.ID())
}

func TestARenameIsOneEntry(t *testing.T) {
	s := cluster(t)
	finalize(t, s)
	require.NoError(t, throughLog(t, s, Change{Assign: &Assign{Term: 1, Moves: []Move{{VM: "web", To: "a"}}}}))
	s.Storage = catalog.New()
	s.Storage.Volumes[1] = &catalog.Volume{ID: 1, Owner: "a", Epoch: 5, Holder: catalog.Holder{Kind: catalog.HAVM, Name: "web"}}
	before := *s.Named("web")
	require.NoError(t, throughLog(t, s, Change{Define: renamed(&before, "shop")}))
	require.Nil(t, s.Named("web"))
	require.Equal(t, "VM shop on node a", s.Storage.Volumes[1].User())
	require.EqualValues(t, 5, s.Storage.Volumes[1].Epoch)

	namesake := newVM("web")
	require.NoError(t, throughLog(t, s, Change{Define: namesake}))
	inFlight := &Handover{VM: before.Key(), Epoch: before.Epoch, To: "b", From: "a"}
	require.NoError(t, throughLog(t, s, Change{Handover: inFlight}))

	s, err := Decode(s.Encode())
	require.NoError(t, err)
	require.Equal(t, "b", s.Named("shop").Owner)
	require.Equal(t, namesake.Identity, s.Named("web").Identity)
	require.Empty(t, s.Named("web").Owner)
}

func TestNamesAndIDsAreUnique(t *testing.T) {
	s := cluster(t)
	finalize(t, s)
	db := newVM("db")
	require.NoError(t, throughLog(t, s, Change{Define: db}))
	require.ErrorIs(t, throughLog(t, s, Change{Define: newVM("db")}), ErrStale)
	require.ErrorIs(t, throughLog(t, s, Change{Define: renamed(s.Named("db"), "web")}), ErrExists)
	twin := newVM("twin")
	twin.Identity = s.Named("web").Identity
	require.ErrorIs(t, throughLog(t, s, Change{Define: twin}), ErrExists)

	require.NoError(t, throughLog(t, s, Change{Delete: &Delete{VM: db.Key(), Version: 1}}))
	require.Nil(t, s.Named(db.Identity.ID().Selector()))
	require.NoError(t, throughLog(t, s, Change{Define: newVM("db")}))
	late := &SetPower{VM: db.Key(), On: true, Version: 1}
	require.ErrorIs(t, throughLog(t, s, Change{SetPower: late}), ErrNotFound, "it was meant for the deleted VM")
}
