package auth

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	v1 "ringo/api/v1"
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

func TestASessionCanBeEndedWhileItsDownloadOutlastsIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		k := &keys.Node{Users: []keys.User{{Name: "ann", Role: v1.RoleAdminister}}}
		a := New(func() *keys.Node { return k })
		logIn := func() string { return a.begin(Client{}, k.User("ann"), nil, time.Now()) }
		old := logIn()
		ended, _ := a.BeginStream(a.use(old, time.Now()))
		logIn() // has no stream

		time.Sleep(sessionIdle)
		who := a.use(logIn(), time.Now())
		require.Nil(t, a.use(old, time.Now()))
		require.Len(t, a.EndSessions(who, func(s v1.ListedSession) bool { return !s.Current }), 1)
		<-ended
	})
}
