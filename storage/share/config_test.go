package share

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestParseURL(t *testing.T) {
	for text, want := range map[string]Address{
		"nfs://nas/volume1/vms/":                 {Scheme: NFS, Host: "nas", Path: "/volume1/vms"},
		"nfs://nas:/volume1":                     {Scheme: NFS, Host: "nas", Path: "/volume1"},
		"NFS://[fd00::1]:2050":                   {Scheme: NFS, Host: "fd00::1", Port: "2050", Path: "/"},
		"smb://CORP;ann@nas/My ISOs":             {Scheme: SMB, User: "CORP;ann", Host: "nas", Path: "/My ISOs"},
		`smb://CORP\ann@nas/isos`:                {Scheme: SMB, User: `CORP\ann`, Host: "nas", Path: "/isos"},
		"smb://jürgen m@corp.example@nas/ISO #2": {Scheme: SMB, User: "jürgen m@corp.example", Host: "nas", Path: "/ISO #2"},
		"smb://a%20b@nas/C%23/#":                 {Scheme: SMB, User: "a b", Host: "nas", Path: "/C#"},
		"nfs://nas/100% full":                    {Scheme: NFS, Host: "nas", Path: "/100% full"},
	} {
		got, err := ParseURL(text)
		require.NoError(t, err, text)
		require.Equal(t, want, got)
		again, err := ParseURL(got.String())
		require.NoError(t, err)
		require.Equal(t, want, again)
	}
	for text, want := range map[string]string{
		"nas:/volume1":           "of a mount command",
		"smb://ann:hush#1@nas/a": "has a password",
		"smb://ann:hush/1@nas/a": "HOST:PORT",
		`smb://nas\isos`:         "write / instead",
		`smb:\\nas\isos`:         "two forward slashes",
		"cifs://nas/isos":        "write smb://",
		" nfs://nas/a":           "space",
		"nfs://nas/a?vers=4":     "no options",
		"ftp://nas/a":            "is not nfs://",
		`\\nas\isos`:             "Windows path",
		"smb://ann:hush@nas/a":   "has a password",
		"nfs://ann@nas/a":        "has no user",
		"nfs://nas:0/a":          "port",
		"nfs://nas/a/../b":       "..",
		"nfs://nas/a%0ab":        "control character",
	} {
		_, err := ParseURL(text)
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "hush")
	}
}
