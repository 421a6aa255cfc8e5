package pagingtest

import "ringo/memory"

// Collapse runs a CollapsePass until it has collapsed n chunks or ends, and returns how many it has collapsed.
func Collapse(s *memory.Space, n int) int {
	pass := s.Reclaimer().NewCollapsePass()
	for pass.Collapsed < n && pass.Step() {
	}
	return pass.Collapsed
}
