package state

import (
	"fmt"

	"ringo/storage/catalog"
)

// applyStorage applies a change of the cluster pools. One from an earlier start of its proposer is
// void, and only the owner of an HA VM acquires volumes for it.
func (s *State) applyStorage(c *catalog.Change) error {
	if _, err := s.started(c.From, c.Boot); err != nil {
		return err
	}
	if a := c.Acquire; a != nil && a.Holder.Kind == catalog.HAVM {
		if v := s.VMs[a.Holder.Name]; v == nil || v.Owner != c.From {
			return fmt.Errorf("%w: node %q does not have VM %q", ErrStale, c.From, a.Holder.VM())
		}
	}
	if a := c.Acquire; a != nil {
		if err := s.checkNotTaken(c.From, a.Holder); err != nil {
			return err
		}
	}
	if s.Storage == nil {
		s.Storage = catalog.New()
	}
	if c.Edit != nil {
		defer s.watchSize(c.Edit.Volume)()
	} else if c.Update != nil {
		defer s.watchSize(c.Update.Volume)()
	}
	return s.Storage.Apply(c)
}

// watchSize returns a function that drops the secondaries of a volume's VM if the volume has been resized:
// their disks have the old size.
func (s *State) watchSize(id catalog.ID) func() {
	was := s.volume(id)
	if was == nil || was.Holder.Kind != catalog.HAVM || s.VMs[was.Holder.Name] == nil {
		return func() {}
	}
	size, v := was.Size, s.VMs[was.Holder.Name]
	return func() {
		now := s.volume(id)
		v.dropSecondaries("", func(Secondary) bool { return now != nil && now.Size != size })
	}
}

// Near returns the nodes whose disks have a copy of one of the VM's volumes. hosts is catalog.State.Hosts.
func (v *VM) Near(hosts map[string][]string) (nodes []string) {
	for _, volume := range v.Volumes {
		nodes = append(nodes, hosts[volume]...)
	}
	return nodes
}
