package bundle

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestEachFolderHasOneSpelling(t *testing.T) {
	parse := func(folder string) (*VM, error) {
		return new(Bundle).ParseVM([]byte(`{name: a, memory: 64M, firmware: bios, folder: "` + folder + `"}`))
	}
	v, err := parse("Büro 2/Web & mail")
	require.NoError(t, err)
	require.Equal(t, "Büro 2/Web & mail", v.Folder)
	for _, folder := range []string{"/a", "a/", "a//b", "a /b", `a\nb`, `a\u202eb`, strings.Repeat("a/", 8) + "a", strings.Repeat("a", 256)} {
		_, err := parse(folder)
		require.ErrorContains(t, err, "folder", folder)
	}
}

func TestNamedServices(t *testing.T) {
	s, err := ParseService("DNS")
	require.NoError(t, err)
	require.Equal(t, Service{"dns", []ServiceRange{{protocolUDP, 53, 53}, {protocolTCP, 53, 53}}}, s)
	_, err = ParseService("ssh/2222")
	require.Error(t, err)
}
