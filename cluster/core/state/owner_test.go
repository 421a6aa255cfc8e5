package state

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOnlyAVMThatIsOffAndNobodysIsClaimed(t *testing.T) {
	for why, spoil := range map[string]func(*State, *Move){
		"":               func(*State, *Move) {},
		"on":             func(s *State, _ *Move) { s.VMs["web"].On = true },
		"not halted yet": func(s *State, _ *Move) { s.VMs["web"].Owner = "a" },
		"run meanwhile":  func(s *State, _ *Move) { s.VMs["web"].Epoch++ },
		"maintenance":    func(s *State, _ *Move) { s.Members["b"].Maintenance = true },
		"no such VM":     func(_ *State, m *Move) { m.VM = "gone" },
		"no such node":   func(_ *State, m *Move) { m.To = "gone" },
	} {
		s, m := cluster(t), &Move{VM: "web", To: "b"}
		s.VMs["web"].On = false
		spoil(s, m)
		require.Equal(t, why == "", s.claim(m) == nil, why)
		require.Equal(t, why == "", s.VMs["web"].Owner == "b", why)
	}
}

func TestVMIsAssignedToAMemberOrToNobody(t *testing.T) {
	s := cluster(t)
	for _, c := range [][2]string{{"b", "b"}, {"gone", "b"}, {"", ""}} {
		_, err := s.assign(&Assign{Term: 1, Moves: []Move{{"web", s.VMs["web"].Epoch, c[0]}}}, 1)
		require.NoError(t, err)
		require.Equal(t, c[1], s.VMs["web"].Owner)
	}
}
