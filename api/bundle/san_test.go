package bundle

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNVMeSAN(t *testing.T) {
	const text = `
san: [{name: flash, portals: [10.0.0.2, "10.0.0.3:8009"], target: "nqn.2026-01.org.example:Flash", initiator: nqn.Host}]
vms: [{name: web, memory: 8M, kernel: x, disks: [{san: flash/1}]}]
`
	d := decoder{}
	b := d.bundle([]byte(text))
	require.Empty(t, d.problems)
	require.Equal(t, []SAN{{
		Name: "flash", Portals: []string{"10.0.0.2:4420", "10.0.0.3:8009"}, Target: "nqn.2026-01.org.example:Flash", Initiator: "nqn.Host", Digests: true,
	}}, b.SANs)
	d.bundle([]byte(strings.Replace(text, "flash/1", "flash/0", 1)))
	require.ErrorContains(t, d.problems, "the IDs of NVMe namespaces begin at 1")
}

func TestSAN(t *testing.T) {
	d := decoder{}
	b := d.bundle([]byte(`
san:
  - name: array
    portals: 10.0.0.2, san.example.org:3261, fd00::3
    target: IQN.2026-01.org.example:Disks
    user: node1
    secret: 012345678901
  - {name: tape, portals: [10.0.0.3], target: naa.52004567ba64678d, digests: no, sessions: 4}
vms:
  - {name: web, memory: 8M, kernel: x, disks: [{san: array/007}]}
`))
	require.Empty(t, d.problems)
	require.Equal(t, []SAN{{
		Name: "array", Portals: []string{"10.0.0.2:3260", "san.example.org:3261", "[fd00::3]:3260"},
		Target: "iqn.2026-01.org.example:disks", TargetAsWritten: "IQN.2026-01.org.example:Disks",
		User: "node1", Secret: "012345678901", Digests: true,
	}, {Name: "tape", Portals: []string{"10.0.0.3:3260"}, Target: "naa.52004567ba64678d", Sessions: 4}}, b.SANs)
	require.Equal(t, "array/7", b.VMs[0].Disks[0].SAN)
	s, n, ok := b.Unit("array/7")
	require.True(t, ok)
	require.Equal(t, "array", s.Name)
	require.EqualValues(t, 7, n)
	_, _, ok = b.Unit("array")
	require.False(t, ok)
}

// TestSANProblems: each is named with its key, and none shows a secret.
func TestSANProblems(t *testing.T) {
	const good = "name: a, portals: 10.0.0.2, target: iqn.2026-01.org.example:a"
	for entry, want := range map[string]string{
		"{name: a, portals: 10.0.0.2, target: nqn.a, user: u, secret: s}":          "san[0].user: bad value: CHAP is for iSCSI, and Ringo has no authentication for NVMe/TCP; remove user, secret",
		"{name: a, portals: 10.0.0.2, target: nqn.a, initiator: iqn.b}":            "san[0].initiator: bad value: target and initiator are both NQNs",
		"{name: a, portals: '10.0.0.2:', target: nqn.a}":                           `san[0].portals[0]: bad value: found "10.0.0.2:"`,
		"{name: a, wwpns: 50:06:01:60}":                                            `san[0].wwpns[0]: bad value: found "50:06:01:60", expected the WWPN`,
		"{name: a, wwpns: []}":                                                     "san[0].wwpns: bad value: it needs at least one port",
		"{name: a, wwpns: 5006016000000001, portals: 10.0.0.2}":                    "san[0].portals: bad value: a SAN with wwpns is reached by Fibre Channel or SAS",
		"{name: a, wwpns: 5006016000000001}, {name: b, wwpns: 0x5006016000000001}": `san[1].wwpns: given twice: SAN "a" has the port 50:06:01:60:00:00:00:01 already`,
		"{name: a}": "san[0].portals: missing key: it needs name and portals and target",
		"{name: a, portals: 127.0.0.1, target: iqn.a}":                                          `san[0].portals[0]: bad value: found "127.0.0.1", expected the name or IP address of a SAN's portal`,
		"{name: a, portals: '10.0.0.2:x', target: iqn.a}":                                       `san[0].portals[0]: bad value: found "10.0.0.2:x"`,
		"{name: a, portals: 10.0.0.2, target: disks}":                                           `san[0].target: bad value: found "disks", expected an iSCSI name`,
		"{" + good + ", user: u}":                                                               "san[0].user: bad value: user and secret belong together",
		"{" + good + ", secret: hush}":                                                          "san[0].user: bad value: user and secret belong together",
		"{" + good + ", secret: [hush], user: u}":                                               "san[0].secret: wrong type: expected a text",
		"{" + good + ", secret: \"hush\\n\", user: u}":                                          "san[0].secret: bad value: found 5 characters",
		"{" + good + ", secret: (hidden), user: u}":                                             "san[0].secret: bad value: (hidden) is the placeholder",
		"{" + good + ", sessions: 5}":                                                           "san[0].sessions: ",
		"{name: a, portals: 10.0.0.2, target: nqn.a, sessions: 2}":                              "san[0].sessions: bad value: it is for iSCSI",
		"{name: a, portals: [a, b, c, d, e], target: iqn.a, sessions: 4}":                       "san[0].sessions: bad value: 4 by each of 5 portals",
		"{" + good + ", site: a b}":                                                             "san[0].site: bad value",
		"{" + good + ", target-user: u, target-secret: hush}":                                   "san[0].target-user: bad value: a target proves itself only",
		"{" + good + ", user: u, secret: hush, target-user: u, target-secret: hush}":            "san[0].target-secret: bad value: it is the same as secret",
		"{" + good + "}, {" + good + "}":                                                        "san[1].name: given twice",
		"{" + good + "}]\nvms: [{name: v, memory: 8M, kernel: x, disks: [{san: b/1}]}":          `vms[0].disks: bad value: the LUN "b/1" is of a SAN that san does not define`,
		"{" + good + "}]\nvms: [{name: v, memory: 8M, kernel: x, disks: [{san: a}]}":            `vms[0].disks[0].san: bad value: found "a", expected a LUN`,
		"{" + good + "}]\nvms: [{name: v, memory: 8M, kernel: x, disks: [{san: a/16384}]}":      "expected a LUN",
		"{" + good + "}]\nvms: [{name: v, memory: 8M, kernel: x, disks: [{san: a/1, ram: 4K}]}": "found san and ram; a disk has only one of them",
	} {
		d := decoder{}
		d.bundle([]byte("san: [" + entry + "]\n"))
		require.NotEmpty(t, d.problems, entry)
		require.ErrorContains(t, d.problems, want, entry)
		require.NotContains(t, d.problems.Error(), "hush")
	}
}
