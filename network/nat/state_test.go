package nat

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/network/ether"
)

// restarted returns the router of the next start.
func (r *rig) restarted(nics ...NIC) *rig {
	text, err := json.Marshal(r.Export())
	require.NoError(r, err)
	var s State
	require.NoError(r, json.Unmarshal(text, &s))
	next := newRig(r.TB, nics...)
	next.setForwards(r.settings.Forwards...)
	require.NoError(r, next.Import(&s))
	return next
}

func TestConnectionsOutlastALiveRestart(t *testing.T) {
	static := NIC{VM: "static", MAC: ether.MAC{2, 0, 0, 0, 0, 12}, Running: true}
	own := at("192.168.50.5:1234")
	r := newRig(t, web, db, static)
	r.setForwards(Forward{Protocol: tcp, Port: 8443, VM: "web", To: 443})
	public := r.connect(static, own, server)
	require.NotNil(t, r.receive(web, segment(server, node(8443), syn)))
	require.NotNil(t, r.send(web, segment(port(web, 443), server, syn|ack)))
	require.NotNil(t, r.receive(web, segment(server, node(8443), ack)))
	ofDB := r.connect(db, port(db, 1234), server)

	lost := db
	lost.Running = false
	r = r.restarted(web, lost, static)
	require.Equal(t, routed(segment(server, own, ack)), r.receive(static, segment(server, public, ack)))
	require.Equal(t, routed(segment(public, server, ack)), r.send(static, segment(own, server, ack)))
	require.Equal(t, routed(segment(node(8443), server, ack)), r.send(web, segment(port(web, 443), server, ack)))

	r.change(func(s *Settings) { s.NICs = []NIC{web, db, static} })
	require.Nil(t, r.receive(db, segment(server, ofDB, ack)), "a VM that has booted instead gets nothing of its last run")
}
