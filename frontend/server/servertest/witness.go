package servertest

import (
	"context"
	"net"
	"strconv"
	"sync"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
	"ringo/cluster/member"
	"ringo/cluster/witness"
)

// AddWitness adds a witness to the node's cluster, in an installation with a Network. start runs it from
// its folder, until stop is called or the test ends.
func (s *Site) AddWitness(name string) (start func() (stop func())) {
	t, folder := s.t, s.t.TempDir()
	s.members++
	at := &net.UDPAddr{IP: net.IP{127, 0, 0, 1}, Port: member.Port + s.members}
	own, err := s.Keys.Node(name)
	require.NoError(t, err)
	require.NoError(t, witness.SaveKeys(folder, own))
	i, err := s.As("ann").Cluster().Invite(t.Context(), v1.NewMember{Name: name, Addresses: []string{at.String()}, API: []string{}, Witness: true})
	require.NoError(t, err)
	id, err := strconv.ParseUint(i.Cluster, 16, 64)
	require.NoError(t, err)
	require.NoError(t, (&witness.Bootstrap{Cluster: id, Name: i.Name, Members: i.Members}).Save(folder))
	return func() func() {
		k, err := witness.Read(folder)
		require.NoError(t, err)
		c := witness.Config{Folder: folder, Port: member.Port, Listen: s.links.Listen(at.String()), Dial: s.links.Dial, Log: func(string, ...any) {}}
		c.Keys, err = witness.ReadKeys(folder)
		require.NoError(t, err)
		ctx, cancel := context.WithCancel(context.Background())
		done := make(chan error, 1)
		go func() { done <- witness.Run(ctx, c, k) }()
		stop := sync.OnceFunc(func() {
			cancel()
			require.NoError(t, <-done)
		})
		t.Cleanup(stop)
		return stop
	}
}

// Member is the node's cluster membership; nil unless it can have one.
func (s *Site) Member() *member.Member { return s.member }
