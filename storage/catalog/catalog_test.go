package catalog

import (
	"encoding/json"
	"flag"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/disktest"
)

var update = flag.Bool("update", false, "write the golden files")

// history makes each kind of change, and calls f after each.
func history(t *testing.T, f func(*State, *Change)) *State {
	s := New()
	do := func(from string, c Change) {
		c.From, c.Boot = from, 1
		require.NoError(t, s.Apply(&c), text(t, c))
		require.Empty(t, s.Check("p"))
		f(s, &c)
	}
	const v = 7
	serial := uint64(0)
	owner := func(u Update) {
		serial++
		u.Volume, u.Epoch, u.Serial = v, s.Volumes[v].Epoch, serial
		do(s.Volumes[v].Owner, Change{Update: &u})
	}
	leg := func(n uint32) *LegRef { return &LegRef{v, s.Volumes[v].Epoch, n, s.Volumes[v].Leg(n).Fence} }
	edit := func(e Edit) {
		e.Volume, e.Epoch = v, s.Volumes[v].Epoch
		do("b", Change{Edit: &e})
	}
	acquire := func(h Holder) { do("a", Change{Acquire: &Acquire{Volume: v, Epoch: s.Volumes[v].Epoch, Holder: h}}) }

	do("a", Change{Enroll: true})
	do("a", Change{CreatePool: &Pool{ID: 1, Name: "p", Copies: 2, Era: 1, Adopting: true}})
	for i, l := range []LUN{{Name: "x/1", WWN: "61", Site: "east"}, {Name: "disk", Node: "a"}, {Name: "z/1", WWN: "63"}} {
		l.ID, l.Pool = ID(i+1), "p"
		do("a", Change{AddLUN: &AddLUN{l, 1 << 20, 512}})
		do("a", Change{SizeLUN: &SizeLUN{LUN: l.ID, Slabs: 20}})
	}
	do("a", Change{Adopt: &Adopt{Pool: *s.Pools["p"], Volumes: []Volume{{
		ID: 6, Name: "t", Size: 512, Copies: 1, Extent: 4096, Sealed: true, Length: 1, LastLeg: 1,
		Legs: []Leg{{Number: 1, Domain: "SAN x", State: Current, Runs: []Run{{1, Span{3, 1}}}}},
	}}}})
	do("a", Change{Route: &NewRoute{LUN: 1, Number: 1, Drained: 1}})
	do("b", Change{Route: &NewRoute{LUN: 1, Number: 1, Via: "a", Drained: 1}})
	do("b", Change{Retire: &RouteList{1, []Route{{Node: "a", Number: 1}}}})
	do("a", Change{Route: &NewRoute{LUN: 1, Number: 2, Drained: 2}})
	do("a", Change{Closed: &RouteList{1, []Route{{Node: "a", Number: 1}}}})
	do("a", Change{Create: &Create{v, "p", Description{Name: "v", Size: 1 << 30, Copies: 2, Extent: 4096, Base: 6}, []string{"SAN z"}}})
	owner(Update{Labelled: 1, Content: &Content{Size: 1 << 30, Was: 1 << 30, Used: 4096, Snapshots: []Snapshot{{"s", 1 << 30, 4096}}}, Release: Drained})
	do("b", Change{Share: &Share{Volume: v, Token: 1}})
	do("b", Change{Share: &Share{Volume: v, Token: 2, End: true}})
	edit(Edit{Grow: 2 << 30})
	edit(Edit{Copies: 3})
	edit(Edit{Trash: 1000})
	edit(Edit{Restore: "w"})
	acquire(Holder{Kind: HAVM, Name: "vm"})
	owner(Update{Grant: &Grant{Least: 2, Most: 5}})
	owner(Update{Shorten: 3})
	owner(Update{AddLeg: &[]string{}})
	owner(Update{Resync: &Resync{Leg: 3, Total: 100, Left: 50}})
	do("a", Change{Join: leg(3)})
	do("a", Change{Drop: []LegRef{*leg(3)}})
	owner(Update{RemoveLeg: 3})
	owner(Update{FreeLeg: 3})
	owner(Update{Release: Undrained})
	acquire(Holder{Kind: Task})
	owner(Update{Equal: true, Seal: true, Release: Drained})
	do("a", Change{RemoveLUN: 3})
	edit(Edit{Delete: true})
	do("a", Change{CreatePool: &Pool{ID: 2, Name: "q", Copies: 1}})
	do("a", Change{DeletePool: s.Pools["q"]})
	return s
}

func text(t *testing.T, v any) string {
	b, err := json.Marshal(v)
	require.NoError(t, err)
	return string(b)
}

func TestGolden(t *testing.T) {
	var changes, states string
	replayed := New()
	history(t, func(s *State, c *Change) {
		changes += text(t, c) + "\n"
		if c.Drop != nil || c.Share != nil && !c.Share.End || c.Update != nil && (c.Update.Resync != nil || c.Update.Release == Undrained) {
			states += text(t, s) + "\n"
		}
		// A node that has only the texts comes to the same state.
		var decoded Change
		require.NoError(t, json.Unmarshal([]byte(text(t, c)), &decoded))
		require.NoError(t, replayed.Apply(&decoded))
		require.Equal(t, text(t, s), text(t, replayed))
		replayed = New()
		require.NoError(t, json.Unmarshal([]byte(text(t, s)), replayed))
	})
	disktest.Golden(t, "changes-1.jsonl", []byte(changes), *update)
	disktest.Golden(t, "states-1.jsonl", []byte(states), *update)
}

// A late copy of a change leaves the state as it is, unless it only repeats a user's wish or takes
// something that is given back.
func TestLateAndDuplicateChanges(t *testing.T) {
	var earlier []*Change
	history(t, func(s *State, c *Change) {
		earlier = append(earlier, c)
		before := text(t, s)
		for _, late := range earlier {
			again := s.Snapshot()
			err := again.Apply(late)
			require.Empty(t, again.Check("p"))
			require.Equal(t, before, text(t, s), "a snapshot has changed its origin")
			revives := late.CreatePool != nil || late.AddLUN != nil || late.Share != nil && !late.Share.End
			if err == nil && late != c && revives {
				continue
			}
			if err == nil {
				again.Clock--
			}
			require.Equal(t, before, text(t, again), text(t, late))
		}
	})
}

func TestFreeList(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		const slabs = 24
		var list []Span
		var free [slabs]bool
		for range 40 {
			p := Span{First: rapid.Uint32Range(0, slabs-1).Draw(t, "first")}
			p.Count = rapid.Uint32Range(1, min(4, slabs-p.First)).Draw(t, "count")
			n := uint32(0)
			for _, f := range free[p.First:p.end()] {
				if f {
					n++
				}
			}
			var ok bool
			rest, refused := subtract(list, []claim{{Span: p}})
			list, ok = rest, len(refused) == 0
			require.Equal(t, n == p.Count, ok)
			if n == 0 {
				list = addSpan(list, p)
			}
			for i := p.First; i < p.end() && (ok || n == 0); i++ {
				free[i] = !ok
			}
			var want []Span
			for i, f := range free {
				if last := len(want) - 1; f && last >= 0 && want[last].end() == uint32(i) {
					want[last].Count++
				} else if f {
					want = append(want, Span{uint32(i), 1})
				}
			}
			require.Equal(t, want, append([]Span(nil), list...))
		}
	})
}
