package member

import (
	"ringo/api/bundle"
	"ringo/cluster/agent/heartbeat"
)

// Link is the measured state of one address of another member.
type Link struct {
	heartbeat.Link
	Network string // the network that routes to it
}

// Links returns the links to all other members; nil if the node is in no cluster or does not
// measure them.
func (m *Member) Links() (all []Link) {
	s := m.session()
	if s == nil || s.heartbeats == nil {
		return nil
	}
	for _, l := range s.heartbeats.Links() {
		all = append(all, s.link(l))
	}
	return all
}

func (s *session) link(l heartbeat.Link) Link {
	return Link{l, s.m.c.Node.Networks.NetworkTo(bundle.RoleHeartbeat, s.book.Dialable(l.Address))}
}

// startHeartbeats begins to exchange heartbeats. The cluster works without them.
func (s *session) startHeartbeats() {
	socket, err := s.m.c.Packets()
	if err != nil {
		s.m.c.Node.Log.Warnf("cluster %s: the links to other nodes are not measured: %v", s.name(), err)
		return
	}
	s.heartbeats = heartbeat.Start(heartbeat.Config{Socket: socket, Resolve: s.book.Resolve, Changed: s.logLinkChange})
}

// updateHeartbeatPeers has the links to all current members measured.
func (s *session) updateHeartbeatPeers() {
	if s.heartbeats == nil {
		return
	}
	for _, name := range s.heartbeats.SetPeers(s.book.Others(s.m.c.Keys.Name)) {
		s.links.Connect(name)
	}
}

// logLinkChange logs that a link is lost or has recovered.
func (s *session) logLinkChange(l heartbeat.Link) {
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
