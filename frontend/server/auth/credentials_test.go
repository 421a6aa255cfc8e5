package auth

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"net/netip"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/keys"
	"ringo/api/v1"
)

// installation is a node whose only user is ann.
type installation struct {
	*Authenticator
	node     *keys.Node
	password string
}

func newInstallation(t *testing.T) *installation {
	f, err := keys.Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	i := &installation{}
	i.password, err = f.AddUser("ann", v1.RoleAdminister)
	require.NoError(t, err)
	i.node, err = f.Node("a")
	require.NoError(t, err)
	i.Authenticator = New(func() *keys.Node { return i.node })
	return i
}

// change replaces the node's keys, as a change of users does.
func (i *installation) change(f func(*keys.Node, *keys.User)) {
	next := *i.node
	next.Users = slices.Clone(next.Users)
	f(&next, &next.Users[0])
	i.node = &next
}

func (i *installation) chain() []*x509.Certificate {
	return []*x509.Certificate{{Subject: pkix.Name{CommonName: "ann", OrganizationalUnit: []string{i.node.Users[0].ID}}}, i.node.Authority}
}

func TestWhatEndsEachKindOfCredential(t *testing.T) {
	first, otherCA := newInstallation(t), newInstallation(t).node.Authority
	for name, c := range map[string]struct {
		change func(*keys.Node, *keys.User)
		ends   []string
	}{
		"nothing":  {func(*keys.Node, *keys.User) {}, nil},
		"removal":  {func(k *keys.Node, _ *keys.User) { k.Users = nil }, []string{ByCertificate, BySession, ByToken}},
		"namesake": {func(_ *keys.Node, u *keys.User) { u.ID, u.Password = "another", "another" }, []string{ByCertificate, BySession, ByToken}},
		"password": {func(_ *keys.Node, u *keys.User) { u.SetPassword("another") }, []string{BySession, ByToken}},
		"CA":       {func(k *keys.Node, _ *keys.User) { k.Authority = otherCA }, []string{ByCertificate}},
	} {
		i := &installation{node: first.node}
		i.Authenticator = New(func() *keys.Node { return i.node })
		now, ann, chain := time.Now(), i.node.User("ann"), i.chain()
		session, token := i.begin(Client{}, ann, nil, now), i.node.NewToken(ann, ann.Role, now.Add(time.Hour))
		logins := map[string]func() (*Identity, error){
			ByCertificate: func() (*Identity, error) { return i.byCertificate(chain) },
			ByToken:       func() (*Identity, error) { return i.byToken(token) },
			BySession: func() (*Identity, error) {
				if who := i.use(session, now); who != nil {
					return who, nil
				}
				return nil, errSessionEnded
			},
		}
		before := map[string]*Identity{}
		for method, login := range logins {
			var err error
			before[method], err = login()
			require.NoError(t, err)
		}
		i.change(c.change)
		for method, login := range logins {
			require.Equal(t, slices.Contains(c.ends, method), i.Revoked(before[method]), "a request by %s after %s", method, name)
			_, err := login()
			require.Equal(t, slices.Contains(c.ends, method), err != nil, "a login by %s after %s", method, name)
		}
		require.Equal(t, slices.Contains(c.ends, BySession), i.CredentialsChanged(before[ByCertificate]), name)
	}
}

func TestTokensAndSessionsExpire(t *testing.T) {
	i, now := newInstallation(t), time.Now()
	ann := i.node.User("ann")
	who, err := i.byToken(i.node.NewToken(ann, ann.Role, now.Add(time.Hour)))
	require.NoError(t, err)
	require.True(t, i.Valid(who, now))
	require.False(t, i.Valid(who, now.Add(time.Hour)))

	require.Nil(t, i.use(i.begin(Client{}, ann, nil, now), now.Add(sessionIdle)))
	busy := i.begin(Client{}, ann, nil, now)
	for age := time.Duration(0); age <= sessionLifetime; age += sessionIdle / 2 {
		require.Equal(t, age < sessionLifetime, i.use(busy, now.Add(age)) != nil, age)
	}
}

// Whoever knew the password behind the decoy's hash could not use it.
func TestDecoyLogsNobodyIn(t *testing.T) {
	i := newInstallation(t)
	defer func(real func() string) { decoy = real }(decoy)
	hash := i.node.User("ann").Password
	decoy = func() string { return hash }
	i.change(func(_ *keys.Node, u *keys.User) { u.Password = "" })
	for _, user := range []string{"ann", "nobody"} {
		_, err := i.Login(&v1.Login{User: user, Password: i.password}, "192.0.2.1:1")
		require.ErrorIs(t, err, ErrPassword)
	}
}

func TestOneTimeCodeIsRightAndCountsOnce(t *testing.T) {
	a, now := New(nil), time.Now()
	secret, _ := keys.NewTOTP("ann")
	code := keys.TOTPCode(secret, now)
	require.ErrorIs(t, a.checkCode("ann", secret, "x"+code[1:], now), ErrCode)
	require.NoError(t, a.checkCode("ann", secret, code, now))
	require.NoError(t, a.checkCode("vic", secret, code, now))
	require.ErrorIs(t, a.checkCode("ann", secret, code, now), ErrCode)
}

func TestGuessesInASessionAreThrottled(t *testing.T) {
	i := newInstallation(t)
	who := identify(i.node.User("ann"), BySession)
	require.ErrorIs(t, i.Confirm(who, "wrong", "", ""), ErrPassword)
	i.accounts.failedFor("ann", time.Now(), time.Hour)
	require.ErrorAs(t, i.Confirm(who, i.password, "", ""), new(Throttled))
}

func TestClientIsAnAddressOrAPrefix(t *testing.T) {
	require.Equal(t, ClientPrefix("[2001:db8::1]:1"), ClientPrefix("[2001:db8::2]:2"))
	require.Equal(t, netip.MustParseAddr("192.0.2.1"), ClientPrefix("192.0.2.1:1"))
}

func TestOtherAddressesDoNotFreeAGuesser(t *testing.T) {
	var limit throttle[string]
	now := time.Now()
	limit.failed("typo", now)
	for n := range maxAddresses {
		limit.failedFor(fmt.Sprint(n), now, time.Hour)
	}
	require.Len(t, limit.until, maxAddresses)
	require.NotContains(t, limit.until, "typo")
}

func TestExportTokenIsLimitedToItsTags(t *testing.T) {
	i, tags := newInstallation(t), []string{"web", "db"}
	who, err := i.byToken(i.node.NewToken(i.node.User("ann"), keys.LimitedRole(v1.RoleExport, tags), time.Now().Add(time.Hour)))
	require.NoError(t, err)
	require.Equal(t, v1.RoleExport, who.Role)
	require.Equal(t, tags, who.Tags)
}
