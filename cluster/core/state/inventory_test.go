package state

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/vmid"
	"ringo/storage/catalog"
)

func localVM(name string) LocalVM {
	return LocalVM{Name: name, Identity: vmid.New().Identity(), Definition: "name: " + name, Sum: 1}
}

func reportOf(s *State, node string, put ...LocalVM) Change {
	return Change{Report: &Report{Node: node, Boot: s.Members[node].Boot, Put: put}}
}

func takeOverOf(v LocalVM, by, after string) Change {
	return Change{TakeOver: &TakeOver{ID: v.Identity.ID(), From: "a", Sum: v.Sum, By: by, After: after}}
}

// withInventory returns a cluster whose member a has reported the VM db.
func withInventory(t *testing.T) (*State, LocalVM) {
	s, db := cluster(t), localVM("db")
	finalize(t, s)
	require.NoError(t, throughLog(t, s, reportOf(s, "a", db)))
	return s, db
}

func TestAReportOfAnEarlierBootIsRefused(t *testing.T) {
	s, db := withInventory(t)
	late := Change{Report: &Report{Node: "a", Boot: s.Members["a"].Boot + 1, Drop: []vmid.ID{db.Identity.ID()}}}
	require.Error(t, throughLog(t, s, late))
	require.Len(t, s.LocalVMs("a"), 1)
}

func TestACopyKeepsItsInventories(t *testing.T) {
	s, db := withInventory(t)
	copied, want := s.Copy(), s.Encode()
	require.NoError(t, throughLog(t, s, reportOf(s, "a", localVM("web"))))
	require.NoError(t, throughLog(t, s, takeOverOf(db, "b", "")))
	require.Equal(t, want, copied.Encode())
}

func TestAVMThatDoesNotFitKeepsItsNameAndVolumes(t *testing.T) {
	s, db := withInventory(t)
	large := localVM("large")
	large.Definition, large.Volumes = strings.Repeat("x", 1<<10), []string{"shared/large"}
	report := reportOf(s, "a", large, db)
	require.Greater(t, s.Demand(&report), 1<<10)
	require.NoError(t, throughLog(t, s, *report.Declined("it is full")))
	stored := s.Inventories["a"][large.Identity.ID()]
	require.True(t, stored.Partial)
	require.Equal(t, large.Volumes, stored.Volumes)
	require.Equal(t, db.Definition, s.Inventories["a"][db.Identity.ID()].Definition, "an entry that has not grown")
}

func TestATakeoverFencesTheLostMember(t *testing.T) {
	s, db := withInventory(t)
	holder := catalog.Holder{Kind: catalog.LocalVM, Name: string(db.Identity.ID())}
	s.Storage = catalog.New()
	s.Storage.Volumes[1] = &catalog.Volume{ID: 1, Owner: "a", Epoch: 5, Holder: holder}
	s.Storage.Volumes[2] = &catalog.Volume{ID: 2, Owner: "a", Epoch: 5, Holder: catalog.Holder{Kind: catalog.LocalVM, Name: "other"}}
	require.NoError(t, throughLog(t, s, takeOverOf(db, "b", "")))
	require.Empty(t, s.Storage.Volumes[1].Owner)
	require.Equal(t, "a", s.Storage.Volumes[2].Owner)
	require.ErrorIs(t, s.checkNotTaken("a", holder), ErrInUse)
	require.NoError(t, s.checkNotTaken("b", holder))

	require.NoError(t, throughLog(t, s, reportOf(s, "a", db)))
	require.ErrorIs(t, s.checkNotTaken("a", holder), ErrInUse, "the member's report does not undo it")
}

func TestOnlyOneTakeoverCompletes(t *testing.T) {
	s, db := withInventory(t)
	changed := db
	changed.Sum++
	require.ErrorIs(t, throughLog(t, s, takeOverOf(changed, "b", "")), ErrStale)
	require.NoError(t, throughLog(t, s, takeOverOf(db, "b", "")))
	require.ErrorIs(t, throughLog(t, s, takeOverOf(db, "b", "")), ErrStale, "it has not seen the first attempt")
	require.NoError(t, throughLog(t, s, takeOverOf(db, "b", "b")))
	require.NoError(t, throughLog(t, s, reportOf(s, "b", db)))
	require.Empty(t, s.LocalVMs("a"))
	require.ErrorIs(t, throughLog(t, s, takeOverOf(db, "b", "b")), ErrStale)

	reclaim := reportOf(s, "a")
	reclaim.Report.Reclaim = []vmid.ID{db.Identity.ID()}
	require.ErrorIs(t, throughLog(t, s, reclaim), ErrStale, "b has it")
	drop := reportOf(s, "b")
	drop.Report.Drop = reclaim.Report.Reclaim
	require.NoError(t, throughLog(t, s, drop))
	require.NoError(t, throughLog(t, s, reclaim))
	require.Len(t, s.LocalVMs("a"), 1)
}

func TestAReclaimMarksTheCopyOfAnUnfinishedTakeover(t *testing.T) {
	s, db := withInventory(t)
	require.NoError(t, throughLog(t, s, takeOverOf(db, "b", "")))
	reclaim := reportOf(s, "a")
	reclaim.Report.Reclaim = []vmid.ID{db.Identity.ID()}
	require.NoError(t, throughLog(t, s, reclaim))

	require.NoError(t, throughLog(t, s, reportOf(s, "b", db)), "b had stored the VM before it was lost")
	require.Len(t, s.LocalVMs("a"), 1)
	require.Empty(t, s.LocalVMs("b"))
}

func TestNamesakes(t *testing.T) {
	s, db := withInventory(t)
	require.NoError(t, throughLog(t, s, reportOf(s, "b", db)))
	require.Empty(t, s.Namesakes("a"), "both nodes list a VM that migrates")
	dns := localVM("dns")
	dns.Definition += "\nmemory: 1G"
	require.NoError(t, throughLog(t, s, reportOf(s, "a", localVM("web"), localVM("dns"), localVM("bundled"))))
	require.NoError(t, throughLog(t, s, reportOf(s, "b", dns, localVM("bundled"))))
	require.Equal(t, []Namesake{{Name: "dns", Node: "b"}, {Name: "web"}}, s.Namesakes("a"))
}
