package bundle

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"ringo/internal/yamltext"
	"ringo/testkit/alloctest"
)

// parseBound is what reading a text may allocate.
func parseBound(text []byte) int64 {
	most := yamltext.ConfigValues(text)
	values := yamltext.Count(text, most)
	if values > most {
		values = 0
	}
	return 1<<20 + 64*int64(len(text)) + 4096*int64(values)
}

func TestARefusalCostsNoMoreThanTheText(t *testing.T) {
	for _, c := range [][2]string{
		{"vms: [{" + strings.Repeat("a,", MaxConfigSize/2-8) + "}]", "ringo.yaml:1: too much: the text has more than"},
		{"vms: [" + strings.Repeat("{"+strings.Repeat("a,", 99)+"a},", 100) + "]", "further problems are not shown"},
		{"vms: [{tags: '" + strings.Repeat(",", 500_000) + "'}]", "500001 entries, at most 32"},
		{"vms: [{" + strings.Repeat("k", 1000) + ": a, memory: " + strings.Repeat("9", 500_000) + "}]", "memory"},
		{"vms: " + strings.Repeat("[", 500_000), "nested deeper than 32"},
	} {
		archive := archiveOf(t, c[0])
		alloctest.Within(t, min(parseBound([]byte(c[0])), 32<<20), func() {
			_, err := Parse(archive)
			require.ErrorContains(t, err, c[1])
			require.Less(t, len(err.Error()), 64<<10)
		})
	}
}

func TestTheLargestRealConfigIsRead(t *testing.T) {
	var config strings.Builder
	config.WriteString("networks: [{name: a}]\npools: [{name: p, device: sda}]\nvms:\n")
	for i := range MaxVMs - 1 {
		fmt.Fprintf(&config, "- {name: v%d, memory: 8M, kernel: initrd, tags: [a,b,c,d,e,f], nics: [{network: a}], disks: [{volume: p/a%[1]d, iops: 10}]}\n", i)
	}
	config.WriteString("- name: last\n  memory: 8M\n  kernel: initrd\n  cloud-init:\n    user-data: |\n      #cloud-config\n")
	for line := "      - [1,2,3,4,5,6,7,8,9,{a: b}]\n"; config.Len()+len(line) <= MaxConfigSize; {
		config.WriteString(line)
	}
	b, err := Parse(archiveOf(t, config.String()))
	require.NoError(t, err)
	require.Len(t, b.VMs, MaxVMs)
}
