package auth

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
)

func TestManyLoginsEndOnlyTheUsersOwnSessions(t *testing.T) {
	k := &keys.Node{Users: []keys.User{{Name: "ann"}, {Name: "vic"}}}
	a, now := New(func() *keys.Node { return k }), time.Now()
	ann, first := a.begin(Client{}, k.User("ann"), nil, now), a.begin(Client{}, k.User("vic"), nil, now.Add(time.Second))
	for range maxSessions {
		a.begin(Client{}, k.User("vic"), nil, now.Add(time.Minute))
	}
	require.Len(t, a.sessions, maxSessions)
	require.NotNil(t, a.use(ann, now.Add(time.Minute)))
	require.Nil(t, a.use(first, now.Add(time.Minute)))
}
