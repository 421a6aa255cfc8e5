package storage

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/advice"
	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	"ringo/storage/block"
	"ringo/storage/catalog"
	"ringo/storage/clusterpool/route"
)

func allQuick(catalog.ID) bool { return true }

func TestSlowDiskIsFailedOnlyIfEachVolumeKeepsAQuickCopy(t *testing.T) {
	const judged, slow, quick, failed = 1, 2, 3, 4
	leg := func(state catalog.LegState, luns ...catalog.ID) catalog.Leg {
		g := catalog.Leg{State: state}
		for _, id := range luns {
			g.Runs = append(g.Runs, catalog.Run{LUN: id})
		}
		return g
	}
	here := leg(catalog.Current, judged)
	for name, c := range map[string]struct {
		legs  []catalog.Leg
		fails bool
	}{
		"a quick mirror":          {[]catalog.Leg{here, leg(catalog.Current, quick)}, true},
		"one of three is quick":   {[]catalog.Leg{here, leg(catalog.Current, slow), leg(catalog.Current, quick)}, true},
		"not on the disk":         {[]catalog.Leg{leg(catalog.Current, slow), leg(catalog.Removed, judged)}, true},
		"both halves are slow":    {[]catalog.Leg{here, leg(catalog.Current, slow)}, false},
		"a single copy":           {[]catalog.Leg{here}, false},
		"a stale mirror":          {[]catalog.Leg{here, leg(catalog.Stale, quick)}, false},
		"a mirror that is failed": {[]catalog.Leg{here, leg(catalog.Current, failed)}, false},
		"a partly slow mirror":    {[]catalog.Leg{here, leg(catalog.Current, quick, slow)}, false},
	} {
		s := &catalog.State{LUNs: map[catalog.ID]*catalog.LUN{}, Volumes: map[catalog.ID]*catalog.Volume{
			10: {ID: 10, Pool: "tank", Legs: []catalog.Leg{here, leg(catalog.Current, quick)}},
			11: {ID: 11, Pool: "tank", Legs: c.legs},
		}}
		for id := catalog.ID(judged); id <= failed; id++ {
			s.LUNs[id] = &catalog.LUN{ID: id, Pool: "tank"}
		}
		s.LUNs[failed].State = catalog.Failed
		advised := func() errcode.Remedy {
			return stepForSlow(s, s.LUNs[judged], func(id catalog.ID) bool { return id >= quick }).remedy
		}
		require.Equal(t, c.fails, advised() == remedy.FailAndReplaceDisk, name)
		s.LUNs[judged].State = catalog.Evacuating
		require.Equal(t, c.fails, advised() == remedy.FailDisk, name)
	}
}

func TestQuickLUN(t *testing.T) {
	require.True(t, isQuick(route.Status{Ready: true, Latency: block.LatencyMonitor{Mean: time.Millisecond}}))
	require.False(t, isQuick(route.Status{}), "unreachable")
	require.False(t, isQuick(route.Status{Ready: true, Latency: block.LatencyMonitor{Slow: true}}))
	require.False(t, isQuick(route.Status{Ready: true, Latency: block.LatencyMonitor{Mean: time.Second}}), "only its own site calls it slow")
}

func TestOnlyLUNIsNotToBeFailed(t *testing.T) {
	l := &catalog.LUN{ID: 1, Name: "nas/1", Pool: "shared"}
	s := &catalog.State{LUNs: map[catalog.ID]*catalog.LUN{1: l, 2: {ID: 2, Name: "array/1", Pool: "other"}}}
	require.Equal(t, remedy.CheckOrReplaceDisk, stepForSlow(s, l, allQuick).remedy)
	s.LUNs[2].Pool = l.Pool
	require.Equal(t, remedy.FailAndReplaceDisk, stepForSlow(s, l, allQuick).remedy)
}

func TestAnOutageIsNoReasonToReplaceADisk(t *testing.T) {
	for node, want := range map[string]string{
		"node1":           "^if node node1 is down, .*; otherwise replace it",
		"":                "^if its array .*; otherwise replace it",
		catalog.LocalNode: "^; replace it",
	} {
		next := stepForLost(&catalog.LUN{Pool: "shared", Node: node}, true)
		require.Regexp(t, want+".* pool rebuild shared$", next.remark+"; "+advice.For(next.remedy.For("shared")))
	}
}

func TestRebuildIsAdvisedOnlyWithAPlaceForTheCopies(t *testing.T) {
	lost := &catalog.LUN{ID: 1, Pool: "shared", Node: "node1"}
	s := &catalog.State{
		Pools: map[string]*catalog.Pool{"shared": {Copies: 2}},
		LUNs:  map[catalog.ID]*catalog.LUN{1: lost, 2: {ID: 2, Pool: "shared", Node: "node2"}, 3: {ID: 3, Pool: "shared", Node: "node2"}},
	}
	step := func() errcode.Remedy { return stepForLost(lost, canRebuildWithout(s, lost)).remedy }
	require.Equal(t, remedy.OtherwiseReplace, step())
	s.LUNs[3].Node = "node1"
	require.Equal(t, remedy.OtherwiseReplaceOrRebuild, step())
}

func TestRecoveringLUNIsNotToBeFailed(t *testing.T) {
	fail := nextStep{remedy: remedy.FailAndReplaceDisk}
	p, next := slowProblem("lun a/1", "the LUN", block.LatencyMonitor{Slow: true, Mean: 2 * time.Millisecond}, fail)
	require.Equal(t, "the LUN is recovering: it was slow, and its latency is now 2ms", p.Text)
	require.Zero(t, next)
	p, next = slowProblem("lun a/1", "the LUN", block.LatencyMonitor{Slow: true, Mean: time.Second}, fail)
	require.Contains(t, p.Text, "is slow, with a latency of 1s")
	require.Equal(t, fail, next)
}
