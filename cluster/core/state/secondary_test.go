package state

import (
	"bytes"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// protected has web on a in epoch 1, with the protected secondary 2 on b, and the secondary 3 on c.
func protected(t *testing.T) *State {
	s := cluster(t)
	for _, c := range []Change{
		{AddMember: &Member{Name: "c"}},
		{Define: &VM{Name: "web", Version: 1, FaultTolerant: true}},
		{Assign: &Assign{Term: 1, Moves: []Move{{"web", 0, "a"}}}},
		onWeb(SecondaryChange{Op: AddSecondary, Node: "b"}),
		onWeb(SecondaryChange{Op: MarkProtected, ID: 2}),
		onWeb(SecondaryChange{Op: RequestSwitchover, Node: "c"}),
	} {
		require.NoError(t, applyTo(s, c))
	}
	require.Equal(t, []Secondary{{ID: 2, Node: "b", Protected: true}, {ID: 3, Node: "c", Successor: true}}, s.VMs["web"].Secondaries)
	return s
}

func onWeb(c SecondaryChange) Change {
	c.VM, c.Epoch = "web", 1
	return Change{Secondary: &c}
}

func applyTo(s *State, c Change) error {
	_, err := s.Apply(&c, 1)
	return err
}

func TestDroppedSecondaryIsNeverPromoted(t *testing.T) {
	for why, c := range map[string]Change{
		"dropped":             onWeb(SecondaryChange{Op: DropSecondary, ID: 2}),
		"stopped":             {SetPower: &SetPower{VM: "web", Version: 2}},
		"powered off":         {Handover: &Handover{Move: Move{"web", 1, ""}, From: "a", Off: true}},
		"failed over":         {Assign: &Assign{Term: 1, Moves: []Move{{"web", 1, "c"}}}},
		"primary restarted":   {Register: &Register{Name: "a", ID: 1, Boot: 9}},
		"secondary restarted": {Register: &Register{Name: "b", ID: 2, Boot: 9}},
		"node removed":        {RemoveMember: &RemoveMember{Name: "b"}},
		"turned off":          {Define: &VM{Name: "web", Version: 2}},
		"bound elsewhere":     {Define: &VM{Name: "web", Version: 2, FaultTolerant: true, Nodes: []string{"a", "c"}}},
		"HA suspended":        {Suspend: &Suspend{For: time.Hour}},
	} {
		s := protected(t)
		require.NoError(t, applyTo(s, c), why)
		v := s.VMs["web"]
		require.ErrorIs(t, s.changeSecondary(&SecondaryChange{Op: Promote, VM: "web", Epoch: v.Epoch, ID: 2}), ErrStale, why)
		require.Zero(t, v.Promoted, why)
	}
}

func TestPromotedSecondaryIsNeverDropped(t *testing.T) {
	for _, c := range []Change{onWeb(SecondaryChange{Op: Promote, ID: 2}), {Assign: &Assign{Term: 1, Moves: []Move{{"web", 1, "b"}}}}} {
		s := protected(t)
		require.NoError(t, applyTo(s, Change{Define: &VM{Name: "web", Version: 2, FaultTolerant: true}}))
		require.ErrorIs(t, applyTo(s, onWeb(SecondaryChange{Op: Promote, ID: 3})), ErrStale, "it is still copying")
		require.NoError(t, applyTo(s, c))
		require.ErrorIs(t, applyTo(s, onWeb(SecondaryChange{Op: DropSecondary, ID: 2})), ErrStale)
		require.Equal(t, VM{Name: "web", Version: 3, On: true, FaultTolerant: true, Owner: "b", Epoch: 4, Previous: 1, Promoted: 2}, *s.VMs["web"])
	}
}

func TestSwitchoverKeepsTheOtherSecondary(t *testing.T) {
	s := protected(t)
	require.ErrorIs(t, applyTo(s, onWeb(SecondaryChange{Op: RequestSwitchover, Node: "b"})), ErrInUse)
	require.NoError(t, applyTo(s, onWeb(SecondaryChange{Op: MarkProtected, ID: 3})))
	require.NoError(t, applyTo(s, onWeb(SecondaryChange{Op: CommitSwitchover, ID: 3, Keep: 2})))
	require.Equal(t, "c", s.VMs["web"].Owner)
	require.Equal(t, []Secondary{{ID: 2, Node: "b", Protected: true}}, s.VMs["web"].Secondaries)
}

// The file has a state with secondaries, entries, and the state after them.
func TestGoldenSecondaries(t *testing.T) {
	file, err := os.ReadFile("testdata/secondaries")
	require.NoError(t, err)
	lines := bytes.Split(bytes.TrimSpace(file), []byte("\n"))
	s, err := Decode(lines[0])
	require.NoError(t, err)
	for _, entry := range lines[1 : len(lines)-1] {
		c, err := DecodeChange(entry)
		require.NoError(t, err)
		require.NoError(t, applyTo(s, *c))
	}
	require.Equal(t, string(lines[len(lines)-1]), string(s.Encode()))
}
