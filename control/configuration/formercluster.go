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

// OwnDefinitions turns the networks, SANs and pools that came from a former cluster into the node's own
// definitions. Otherwise the next cluster that the node joins would delete them.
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

// refuseLost fails if the changes delete anything. It is called when the
// cluster seems to have no settings yet. A deletion then shows that it did have
// some, and that a member running release 0.1 dropped them from the cluster's
// state.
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
