package bundle

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestUPS(t *testing.T) {
	read := func(keys string) (*Bundle, error) {
		var file bytes.Buffer
		if err := Make(&file, []byte("node:\n  ups: {"+keys+"}\n"), nil); err != nil {
			return nil, err
		}
		return Parse(file.Bytes())
	}
	b, err := read("server: nas, name: rack")
	require.NoError(t, err)
	require.Equal(t, &UPS{Server: "nas:3493", Name: "rack", Below: 10 * time.Minute, Scope: UPSCluster}, b.Node.UPS)
	b, err = read("server: nas, name: rack, below-charge: 40%, after: 2m")
	require.NoError(t, err)
	require.Equal(t, []any{40, 2 * time.Minute}, []any{b.Node.UPS.BelowCharge, b.Node.UPS.After})
	for keys, want := range map[string]string{
		"server: nas":                         "it needs server and name",
		"server: rack@nas, name: rack":        "node.ups.server",
		`server: nas, name: "rack\nFSD rack"`: "node.ups.name",
		"server: nas, name: rack, ca: ca.pem": "expected certificates in PEM format",
	} {
		_, err := read(keys)
		require.ErrorContains(t, err, want)
	}
}
