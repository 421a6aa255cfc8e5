package keys

import (
	"encoding/base32"
	"encoding/json"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ringo/api/v1"
)

// anyChange draws a change that a node may make of its copy.
func anyChange(t *rapid.T, d Directory) Directory {
	name := rapid.SampledFrom([]string{"ann", "bob"}).Draw(t, "name")
	old := d.User(name)
	if old == nil {
		u, _ := NewUser(name, v1.RoleView, nil, "")
		return Directory{Users: []User{u}}
	}
	u, word := *old, rapid.SampledFrom([]string{"a", "b"}).Draw(t, "value")
	switch rapid.IntRange(0, 5).Draw(t, "change") {
	case 0:
		return d.Removal(name)
	case 1:
		u.SetPassword(word)
	case 2:
		u.SetRights(v1.RoleOperate, []string{word})
	case 3:
		u.SetTOTP(word)
	case 4:
		return Directory{Tokens: []Token{{ID: word, Name: name, Revoked: rapid.Bool().Draw(t, "revoked")}}}
	default:
		return d.replacing(Certificate{Name: "host", PEM: word})
	}
	return Directory{Users: []User{u}}
}

func TestCopiesConverge(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		copies, removed := make([]Directory, 3), map[string]bool{}
		for range rapid.IntRange(1, 30).Draw(t, "steps") {
			i := rapid.IntRange(0, 2).Draw(t, "node")
			change := copies[rapid.IntRange(0, 2).Draw(t, "from")]
			if rapid.Bool().Draw(t, "own") {
				change = anyChange(t, copies[i])
			}
			copies[i] = copies[i].Merge(change)
			for _, u := range change.Users {
				removed[u.ID] = removed[u.ID] || u.Removed
			}
		}
		all := copies[0].Merge(copies[1]).Merge(copies[2])
		require.Equal(t, all, copies[2].Merge(copies[0].Merge(copies[1])))
		require.Equal(t, all, copies[1].Merge(copies[2]).Merge(copies[0]).Merge(all))
		for _, u := range all.Active() {
			require.False(t, removed[u.ID], "a removed user is back")
		}
	})
}

func TestChangesOfDifferentPartsBothHold(t *testing.T) {
	u, err := NewUser("ann", v1.RoleAdminister, nil, "")
	require.NoError(t, err)
	u.Changed.Rights = Stamp(time.Now().AddDate(9, 0, 0).UnixMicro()) // by a clock that was wrong
	demoted, renewed := u, u
	demoted.SetRights(v1.RoleView, nil)
	renewed.SetPassword("new")
	got := Directory{Users: []User{renewed}}.Merge(Directory{Users: []User{demoted}}).User("ann")
	require.Equal(t, []string{v1.RoleView, "new"}, []string{got.Role, got.Password})
}

// Earlier versions would give these users all VMs, or refuse the whole file.
func TestEarlierVersionsDoNotGetLimitedUsers(t *testing.T) {
	f := golden(t)
	_, err := f.AddUser("tagged", v1.RoleOperate, "web")
	require.NoError(t, err)
	_, err = f.AddUser("watcher", v1.RoleMonitor)
	require.NoError(t, err)
	require.NoError(t, f.RemoveUser("vic"))
	n, bundled := booted(t, f)
	require.Equal(t, []string{"web"}, n.User("tagged").Tags)
	require.Nil(t, n.User("vic"))
	stored, err := os.ReadFile(f.file(usersFile))
	require.NoError(t, err)
	for _, text := range [][]byte{bundled, stored} {
		var old struct{ Users []struct{ Name string } }
		require.NoError(t, json.NewDecoder(strings.NewReader(string(text))).Decode(&old))
		require.Equal(t, []struct{ Name string }{{"ann"}}, old.Users)
	}
}

func TestRevokedTokenHasNoOtherSpelling(t *testing.T) {
	n, _ := booted(t, golden(t))
	end := time.Now().Add(time.Hour)
	token := n.NewToken(n.User("ann"), v1.RoleView, end)
	n = n.With(Directory{Tokens: []Token{{ID: TokenID(token), Revoked: true, Expires: end}}})
	for _, text := range []string{token, token + "\n", token + "=", token[:20] + "\r" + token[20:]} {
		_, _, _, err := n.CheckToken(text, time.Now())
		require.Error(t, err, "%q", text)
	}
}

func TestPruned(t *testing.T) {
	now := time.Now()
	d := Directory{Tokens: []Token{
		{ID: "expired", Name: "x", Expires: now.Add(-2 * slack)},
		{ID: "revoked", Revoked: true, Expires: now.Add(-time.Hour)},
	}}
	for i := range 2 * MaxUnnamedTokens {
		d.Tokens = append(d.Tokens, Token{ID: string(rune('A' + i)), Created: now.Add(time.Duration(i)), Expires: now.Add(time.Hour)})
	}
	d = d.Pruned(now)
	require.Len(t, d.Tokens, MaxUnnamedTokens+1)
	require.NotNil(t, d.Token("revoked"))
	require.Nil(t, d.Token("A"))
}

func TestSystemTokens(t *testing.T) {
	f := golden(t)
	n, _ := booted(t, f)
	sender, ok := n.CheckSystemToken(f.SystemToken(), time.Now())
	require.True(t, ok)
	require.Equal(t, FolderSender+"ann", sender)
	_, ok = n.CheckSystemToken(n.SystemToken(), time.Now().Add(2*systemLifetime))
	require.False(t, ok)
	other, _ := installation(t)
	user := n.NewToken(n.User("ann"), v1.RoleAdminister, time.Now().Add(time.Hour))
	for _, token := range []string{other.SystemToken(), user, systemPrefix + strings.TrimPrefix(user, tokenPrefix), systemPrefix} {
		_, ok = n.CheckSystemToken(token, time.Now())
		require.False(t, ok, token)
	}
}

// The values come from RFC 6238, appendix B, cut to six digits.
func TestTOTP(t *testing.T) {
	secret := base32.StdEncoding.EncodeToString([]byte("12345678901234567890"))
	for at, code := range map[int64]string{59: "287082", 1111111109: "081804", 1234567890: "005924", 20000000000: "353130"} {
		require.Equal(t, code, TOTPCode(secret, time.Unix(at, 0)))
	}
	for off := int64(-2); off <= 2; off++ {
		step, ok := CheckTOTP(secret, "081 804", time.Unix(1111111109+30*off, 0))
		require.Equal(t, slices.Contains([]int64{-1, 0, 1}, off), ok)
		require.True(t, !ok || step == 1111111109/30)
	}
	_, ok := CheckTOTP("no secret", "", time.Now())
	require.False(t, ok)
}
