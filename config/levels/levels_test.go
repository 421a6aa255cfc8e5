package levels

import (
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/release"
)

func TestAdded(t *testing.T) {
	const two = "vms: [{name: a, tpm: true}, {name: b}]"
	for _, c := range []struct{ last, next, want string }{
		{"", "vms: [{name: a, memory: 1G, notes-of-none: tpm}]", "0.0 "},
		{"", two, "0.3 the key tpm"},
		{two, "vms: [{name: a, tpm: true, memory: 1G}]", "0.0 "},
		{two, "vms: [{name: a, tpm: true}, {name: b, tpm: true}]", "0.3 the key tpm"},
		{"", "vms: [{tags: [a], machine: ringo-4}]", "0.3 the machine ringo-4"},
		{"", "backup-targets: [{url: 'smb://nas/b'}]", "0.4 a backup target on NFS or SMB"},
		{"firewall-groups: [{in: [{allow: tcp/22}]}]", "firewall-groups: [{in: [{allow: 'tcp/22, HTTPS'}]}]", "0.5 " + namedService},
		{"firewall-groups: [{out: [{deny: udp}]}]", "firewall-groups: [{out: [{deny: [udp, ping]}]}]", "0.0 "},
		{"", "node.ups.after: 5m", "0.4 the key node.ups.after"},
		{"", "backup-jobs: [{skip-disks: [db:1, web:12]}]", "0.3 the key backup-jobs"},
		{"", "backup-jobs: [{skip-disks: 'db:1, db:main/scratch'}]", "0.4 the name of a disk in skip-disks"},
		{"", "backup-jobs: [{skip-disks: [db:10-ssd/scratch]}]", "0.4 the name of a disk in skip-disks"},
		{"alerts: [{template: '{{text}}'}]", "alerts: [{template: '{{id}}'}]", "0.4 a template with the fields of an event"},
	} {
		n := Added([]byte(c.last), []byte(c.next))
		require.Equal(t, c.want, fmt.Sprint(n.Level, " ", n.What), c.next)
	}
	require.Equal(t, release.Level03, AddedToVM(nil, []byte("cloud-init.user: ann")).Level)
}

// documented returns the keys in the reference of ringo.yaml, which is generated.
func documented(page string) (keys []string) {
	section := ""
	for _, m := range regexp.MustCompile("(?m)^(?:## `(\\S+)`$|\\| `([^`]+)` \\|)").FindAllStringSubmatch(page, -1) {
		if m[1] != "" {
			section = m[1]
		} else {
			keys = append(keys, section+"."+strings.TrimPrefix(strings.ReplaceAll(m[2], "[]", ""), section+"."))
		}
	}
	return keys
}

// A key's level is above a release's level if, and only if, that release lacks the key.
func TestEachNewKeyHasItsLevel(t *testing.T) {
	const page = "docs/reference/bundle.md"
	now, err := os.ReadFile("../../" + page)
	require.NoError(t, err)
	for commit, level := range map[string]release.Level{"51955e2c": release.Level03, "6a4c0055": release.Level04} {
		released, err := exec.Command("git", "show", commit+":"+page).Output()
		if err != nil {
			t.Skipf("this checkout does not have release %v: %v", level, err)
		}
		old := documented(string(released))
		require.Greater(t, len(old), 100)
		for _, key := range documented(string(now)) {
			if Added(nil, []byte(key+": x")).Level > level {
				require.NotContains(t, old, key, "release %v has it", level)
			} else {
				require.Contains(t, old, key, "state its level: in its row for a key of a VM, otherwise in keys.go")
			}
		}
	}
}

func TestShareURLsThatNeedEscapesIn04(t *testing.T) {
	for url, want := range map[string]release.Level{
		`smb://CORP\ann@nas/isos`: release.Level05, "smb://jürgen@nas/isos": release.Level05,
		"nfs://nas/ISO #2": release.Level05, "nfs://nas/100%": release.Level05, "nfs://nas/5%a": release.Level05,
		"smb://CORP;a.b@c@nas/für ISO %232": release.Level04, "smb://CORP%5Cann@nas/a#": release.Level04,
	} {
		for _, list := range []string{"shares", "backup-targets"} {
			require.Equal(t, want, Added(nil, fmt.Appendf(nil, "%s: [{url: '%s'}]", list, url)).Level, url)
		}
	}
}
