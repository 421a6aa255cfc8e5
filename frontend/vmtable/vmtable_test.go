package vmtable

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
)

func TestNoValueBecomesAFormula(t *testing.T) {
	for value, want := range map[string]string{
		"=1+1":          "'=1+1",
		" \t@SUM(A1)":   "'@SUM(A1)",
		"＋1":            "'＋1",
		`a; "-1`:        `a; "'-1`,
		"a\n=1\t+2\x1b": "a =1 +2 ",
		"\u200b=1":      " '=1",
		"web-1, a=b":    "web-1, a=b",
	} {
		require.Equal(t, want, asText(value))
	}
}

func TestWrite(t *testing.T) {
	v := v1.VM{Name: "db", Node: "b", State: v1.StateRunning, Uptime: 61.5, Storage: 1<<20 + 1, Addresses: []string{"10.0.0.7", "::7"}}
	v.Definition = v1.Definition{
		VCPUs: 2, Memory: 1 << 30, Folder: "=Shop", Notes: `say "a,b"`,
		Disks: []v1.DefinedDisk{{Volume: "main/db"}, {SAN: "array/1"}}, NICs: []v1.DefinedNIC{{Network: "lan", VLAN: 5}},
	}
	var file strings.Builder
	require.NoError(t, Write(&file, []v1.VM{v}))
	require.Equal(t, "\uFEFFname,folder,node,state,ha,vcpus,memory-mib,storage-mib,os,firmware,machine,volumes,networks,addresses,tags,uptime-seconds,last-backup,id,notes\r\n"+
		`db,'=Shop,b,running,no,2,1024,2,,,,main/db,lan:5,10.0.0.7 ::7,,61,,,"say ""a,b"""`+"\r\n", file.String())
}
