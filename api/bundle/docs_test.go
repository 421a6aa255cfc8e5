package bundle

import (
	"bytes"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTheDemonstrationsAreSound(t *testing.T) {
	for _, dir := range []string{"", "alone/", "debian/", "installer/"} {
		config, err := os.ReadFile("../../demo/" + dir + "ringo.yaml")
		require.NoError(t, err)
		require.NoError(t, Make(&bytes.Buffer{}, config, func(string) ([]byte, error) { return []byte("x"), nil }), dir)
	}
}
