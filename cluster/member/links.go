package member

import (
	"ringo/api/bundle"
	"ringo/cluster/agent/heartbeat"
)

// Link is an address of another member, as this node finds it.
type Link struct {
	heartbeat.Link
	Network string // by which packets go there
}

// Links are those to all other members; nil if the node is in no cluster or does not measure
// them.
func (m *Member) Links() (all []Link) {
	s := m.session()
	if s == nil || s.beats == nil {
		return nil
	}
	for _, l := range s.beats.Links() {
		all = append(all, s.link(l))
	}
	return all
}

func (s *session) link(l heartbeat.Link) Link {
	return Link{l, s.m.c.Node.Networks.NetworkTo(bundle.RoleHeartbeat, s.book.Dialable(l.Address))}
}

// measure begins to exchange heartbeats. The cluster does without them.
func (s *session) measure() {
	socket, err := s.m.c.Packets()
	if err != nil {
		s.m.c.Node.Log.Warnf("cluster %s: the links to other nodes are not measured: %v", s.name(), err)
		return
	}
	s.beats = heartbeat.Start(heartbeat.Config{Socket: socket, Resolve: s.book.Resolve, Changed: s.changed})
}

// greet has the links to all that are members now measured.
func (s *session) greet() {
	if s.beats == nil {
		return
	}
	for _, name := range s.beats.Know(s.book.Others(s.m.c.Keys.Name)) {
		s.links.Greet(name)
	}
}

// changed tells people of a link that is lost or comes back.
func (s *session) changed(l heartbeat.Link) {
	log, at := s.m.c.Node.Log, l.Address
	if network := s.link(l).Network; network != "" {
		at += " on network " + network
	}
	if l.State == heartbeat.Up {
		log.Infof("cluster %s: the link to %s at %s is there again", s.name(), l.Peer, at)
		return
	}
	log.Warnf("cluster %s: the link to %s at %s is lost: no answer by UDP since %s", s.name(), l.Peer, at, l.Since.UTC().Format("15:04:05"))
}
