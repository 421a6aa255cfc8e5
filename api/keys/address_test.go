package keys

import (
	"bytes"
	"encoding/json"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

func TestUserNames(t *testing.T) {
	for _, name := range []string{"ann", "ann@example.org", "ann.lee+ops@example.org"} {
		require.NoError(t, CheckUserName(name))
	}
	for _, name := range []string{"", "@", "ann@", "@example.org", "a@b@c", "a+b", "+a@b", "corp/ann", "corp/a@b", "a@b/c", "a:b@c", "a@" + strings.Repeat("b", 62)} {
		require.Error(t, CheckUserName(name), name)
	}
}

// The releases check each name under users and directory by CheckName, and skip other keys of the second value.
func TestEarlierVersionsSkipUsersWithAddresses(t *testing.T) {
	f, err := Create(filepath.Join(t.TempDir(), "keys"))
	require.NoError(t, err)
	for _, name := range []string{"ann@example.org", "bob", "gone@example.org"} {
		_, err = f.AddUser(name, v1.RoleAdminister)
		require.NoError(t, err)
	}
	require.NoError(t, f.RemoveUser("gone@example.org"))
	f, err = Open(f.Path)
	require.NoError(t, err)
	n, err := f.Node("a")
	require.NoError(t, err)
	text, err := n.Encode()
	require.NoError(t, err)

	var released struct{ Users, Directory []User }
	for d := json.NewDecoder(bytes.NewReader(text)); d.More(); {
		require.NoError(t, d.Decode(&released))
	}
	require.Len(t, released.Users, 1)
	require.Len(t, released.Directory, 1)
	parsed, err := Parse(text)
	require.NoError(t, err)
	require.Len(t, parsed.Users, 3)
	require.Equal(t, []string{"ann@example.org", "bob"}, parsed.Administrators())
}
