package state

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/storage/catalog"
)

func cluster(t *testing.T) *State {
	s := New(Member{Name: "a"})
	for _, c := range []Change{
		{AddMember: &Member{Name: "b"}},
		{Register: &Register{Name: "b", ID: 2, Boot: 7}},
		{Define: &VM{Name: "web", On: true}},
	} {
		_, err := s.Apply(&c, 1)
		require.NoError(t, err)
	}
	return s
}

func TestOwners(t *testing.T) {
	s := cluster(t)
	apply := func(c Change, term uint64) error {
		_, err := s.Apply(&c, term)
		return err
	}
	assign := func(epoch, term uint64, to string) error {
		return apply(Change{Assign: &Assign{Term: 4, Moves: []Move{{"web", epoch, to}}}}, term)
	}
	require.ErrorIs(t, assign(0, 5, "a"), ErrStale, "an assignment counts in its own term only")
	require.NoError(t, assign(0, 4, "a"))
	require.Equal(t, VM{Name: "web", On: true, Version: 1, Owner: "a", Epoch: 1}, *s.VMs["web"])
	require.NoError(t, assign(0, 4, "b"))
	require.Equal(t, "a", s.VMs["web"].Owner, "an old epoch moves nothing")

	require.ErrorIs(t, apply(Change{Define: &VM{Name: "web", Version: 1}, InEpoch: 2}, 4), ErrStale)

	hand := func(from string, epoch uint64, to string) error {
		return apply(Change{Handover: &Handover{Move: Move{"web", epoch, to}, From: from}}, 9)
	}
	require.ErrorIs(t, hand("b", 1, "b"), ErrStale, "not the owner")
	require.ErrorIs(t, hand("a", 1, "c"), ErrNotFound)
	require.NoError(t, hand("a", 1, "a"))
	require.ErrorIs(t, hand("a", 1, "b"), ErrStale, "a commit that was given up")
	require.NoError(t, hand("a", 2, "b"))
	require.ErrorIs(t, apply(Change{Delete: &Delete{"web", 1}}, 9), ErrInUse)
	require.ErrorIs(t, apply(Change{RemoveMember: &RemoveMember{"b", 0}}, 9), ErrInUse)

	require.NoError(t, apply(Change{Register: &Register{Name: "b", ID: 2, Boot: 7}}, 9))
	require.Equal(t, uint64(3), s.VMs["web"].Epoch, "the same start")
	require.NoError(t, apply(Change{Register: &Register{Name: "b", ID: 2, Boot: 8}}, 9))
	require.Equal(t, uint64(4), s.VMs["web"].Epoch, "another start: what ran is gone")
	require.ErrorIs(t, apply(Change{Register: &Register{Name: "b", ID: 5, Boot: 9}}, 9), ErrStale)
}

func TestUsers(t *testing.T) {
	s := cluster(t)
	for _, test := range []struct {
		change Change
		want   error
	}{
		{Change{}, ErrInvalid},
		{Change{AddMember: &Member{Name: "b"}}, ErrExists},
		{Change{AddMember: &Member{}}, ErrInvalid},
		{Change{SetMaintenance: &SetMaintenance{"b", true, 0}}, nil},
		{Change{SetMaintenance: &SetMaintenance{"b", true, 0}}, ErrStale},
		{Change{SetMaintenance: &SetMaintenance{"c", true, 0}}, ErrNotFound},
		{Change{SetPower: &SetPower{"web", false, 1}}, nil},
		{Change{SetPower: &SetPower{"web", true, 1}}, ErrStale},
		{Change{Define: &VM{Name: "web", Version: 1}}, ErrStale},
		{Change{Define: &VM{Name: "web", Version: 2, Memory: 5}}, nil},
		{Change{Define: &VM{Name: "web"}}, ErrStale},
		{Change{Delete: &Delete{"web", 2}}, ErrStale},
		{Change{Delete: &Delete{"web", 3}}, nil},
		{Change{Delete: &Delete{"web", 3}}, ErrNotFound},
		{Change{RemoveMember: &RemoveMember{"b", 1}}, nil},
		{Change{RemoveMember: &RemoveMember{"a", 0}}, ErrInUse},
		{Change{SetProcessor: &SetProcessor{Name: "a"}}, nil},
		{Change{SetProcessor: &SetProcessor{Name: "b"}}, ErrNotFound},
		{Change{SetAllocatable: &SetAllocatable{Name: "a", Memory: 5}}, nil},
		{Change{SetAllocatable: &SetAllocatable{Name: "b", Memory: 5}}, ErrNotFound},
		{Change{Policy: &Policy{TieBreak: true}}, nil},
		{Change{Policy: &Policy{Version: 1}}, ErrInUse},
	} {
		before := s.Encode()
		_, err := s.Apply(&test.change, 1)
		require.ErrorIs(t, err, test.want, "%s", test.change.Encode())
		if err != nil {
			require.Equal(t, before, s.Encode(), "a change that is refused changes nothing")
		}
	}
}

// TestEpochs makes random changes: no epoch is given twice, and a state that was written
// and read goes on in the same way.
func TestEpochs(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		s := New(Member{Name: "n0"})
		seen := map[uint64]string{}
		name := func(kind string) string { return fmt.Sprint(kind, rapid.IntRange(0, 2).Draw(t, kind)) }
		small := func() uint64 { return rapid.Uint64Range(0, 6).Draw(t, "number") }
		for range rapid.IntRange(1, 60).Draw(t, "changes") {
			m := Move{name("vm"), small(), name("n")}
			c := rapid.SampledFrom([]Change{
				{AddMember: &Member{Name: name("n")}},
				{Register: &Register{Name: name("n"), ID: small(), Boot: small()}},
				{Define: &VM{Name: m.VM, Version: small(), On: true}},
				{Delete: &Delete{m.VM, small()}},
				{SetPower: &SetPower{m.VM, small() < 3, small()}},
				{Assign: &Assign{Moves: []Move{m}}},
				{Handover: &Handover{Move: m, From: name("n")}},
				{RemoveMember: &RemoveMember{name("n"), small()}},
			}).Draw(t, "change")
			copied, err := Decode(s.Encode())
			if err != nil {
				t.Fatal(err)
			}
			read, err := DecodeChange(c.Encode())
			if err != nil {
				t.Fatal(err)
			}
			_, err1 := s.Apply(&c, 0)
			_, err2 := copied.Apply(read, 0)
			if fmt.Sprint(err1) != fmt.Sprint(err2) || string(s.Encode()) != string(copied.Encode()) {
				t.Fatalf("%s: %v and %v", c.Encode(), err1, err2)
			}
			for _, v := range s.VMs {
				owner := v.Name + " on " + v.Owner
				if old := seen[v.Epoch]; v.Epoch > 0 && old != "" && old != owner {
					t.Fatalf("epoch %d is of %s and of %s", v.Epoch, old, owner)
				}
				seen[v.Epoch] = owner
			}
		}
	})
}

func TestOtherVersions(t *testing.T) {
	_, err := Decode([]byte{9, '{', '}'})
	require.ErrorIs(t, err, ErrFormat)
	_, err = DecodeChange([]byte{formatNewest + 1, '{', '}'})
	require.ErrorIs(t, err, ErrFormat)
	_, err = DecodeChange([]byte("\x01{"))
	require.ErrorIs(t, err, ErrInvalid)
}

// TestEarlierVersions: members that do not know what processors offer agree with the others
// about all else.
func TestEarlierVersions(t *testing.T) {
	s, old := cluster(t), cluster(t)
	text := (&Change{SetProcessor: &SetProcessor{Name: "b", Processor: Processor{Vendor: "AuthenticAMD", PhysAddrBits: 40, Features: []string{"sse"}}}}).Encode()
	unknown, err := DecodeChange(bytes.Replace(text, []byte(`"offer"`), []byte(`"later"`), 1)) // as they read it
	require.NoError(t, err)
	_, err = old.Apply(unknown, 1)
	require.ErrorIs(t, err, ErrInvalid)
	c, err := DecodeChange(text)
	require.NoError(t, err)
	_, err = s.Apply(c, 1)
	require.NoError(t, err)
	require.Equal(t, "AuthenticAMD", s.Members["b"].Processor.Vendor)
	s.Members["b"].Processor = nil
	require.Equal(t, old.Encode(), s.Encode())
}

// TestRefused: what a node says of a VM that it cannot have counts until something has changed.
func TestRefused(t *testing.T) {
	s := cluster(t)
	apply := func(c Change) {
		_, err := s.Apply(&c, 1)
		require.NoError(t, err)
	}
	refuse := func(node string) {
		apply(Change{Assign: &Assign{Term: 1, Moves: []Move{{"web", s.VMs["web"].Epoch, node}}}})
		apply(Change{Handover: &Handover{VM: "web", Epoch: s.VMs["web"].Epoch, From: node, Why: "no disk"}})
		require.Empty(t, s.VMs["web"].Owner)
		require.True(t, s.VMs["web"].On)
	}
	refuse("a")
	before := s.VMs["web"].Refused
	refuse("b")
	require.Equal(t, map[string]string{"a": "no disk", "b": "no disk"}, s.VMs["web"].Refused)
	require.Len(t, before, 1, "who has seen it keeps what he has seen")
	apply(Change{Register: &Register{Name: "b", ID: 2, Boot: 8}})
	require.Equal(t, map[string]string{"a": "no disk"}, s.VMs["web"].Refused)
	apply(Change{SetPower: &SetPower{"web", true, 1}})
	require.Empty(t, s.VMs["web"].Refused)
	refuse("a")
	changed := *s.VMs["web"]
	apply(Change{Define: &changed})
	require.Empty(t, s.VMs["web"].Refused)
}

// TestEarlierVersionHalts: a version without cluster pools knows only the format 1, and halts at another.
// It would skip what it does not know, so all that has to do with pools needs another.
func TestEarlierVersionHalts(t *testing.T) {
	s := New(Member{Name: "a"})
	require.EqualValues(t, 1, s.Encode()[0])
	require.EqualValues(t, 1, (&Change{Describe: &Describe{}}).Encode()[0])
	create := &Change{Storage: &catalog.Change{From: "a", CreatePool: &catalog.Pool{ID: 1, Name: "shared", Copies: 1}}}
	_, err := s.Apply(create, 1)
	require.NoError(t, err)
	for _, data := range [][]byte{s.Encode(), create.Encode(), (&Change{Claim: &Move{}}).Encode()} {
		require.EqualValues(t, 2, data[0])
	}
}

// A VM that has halted may have left writes in flight, so its volumes do not count as drained.
func TestHandoverToTheSameNodeLeavesVolumesAlone(t *testing.T) {
	for to, drained := range map[string]bool{"a": false, "b": true} {
		s := cluster(t)
		_, err := s.Apply(&Change{Assign: &Assign{Term: 1, Moves: []Move{{"web", 0, "a"}}}}, 1)
		require.NoError(t, err)
		s.Storage = catalog.New()
		s.Storage.Volumes[7] = &catalog.Volume{ID: 7, Owner: "a", Holder: catalog.Holder{Kind: catalog.HAVM, Name: "web"}}
		_, err = s.Apply(&Change{Handover: &Handover{Move: Move{"web", 1, to}, From: "a"}}, 1)
		require.NoError(t, err)
		require.Equal(t, to, s.Storage.Volumes[7].Owner)
		require.Equal(t, drained, s.Storage.Volumes[7].Handed)
	}
}
