package configuration

import (
	"fmt"
	"slices"
	"strings"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/config/settings"
)

// OwnDefinitions makes the networks, SANs and pools that a former cluster has defined the node's own.
// The next cluster would delete them.
func (s *Shared) OwnDefinitions() error {
	defer s.Locks.Lock("settings")()
	text, _, err := s.Node.Config.Text()
	if err != nil || s.Cluster.Joined() {
		return nil
	}
	if t, err := settings.Read(text); err != nil || !t.Unmark() {
		return nil
	}
	return s.Node.Editor.Change(func(t *settings.Tree) error {
		t.Unmark()
		return nil
	})
}

// refuseLost refuses the first text of a cluster if it deletes something. Then it is not the first: a
// member with release 0.1 has dropped the earlier one from the state.
func refuseLost(changes []v1.NodeChange) error {
	var lost []string
	for _, c := range changes {
		if c.Action == settings.Deleted {
			lost = append(lost, c.Key+": "+c.Name)
		}
	}
	slices.Sort(lost)
	if len(lost) == 0 {
		return nil
	}
	return errcode.Conflict.Suggest(fmt.Sprintf("this would delete what the cluster has defined, and this node does not know of: %s", strings.Join(slices.Compact(lost), ", ")),
		remedy.DefineForCluster)
}
