package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSemanticVersion(t *testing.T) {
	for version, want := range map[string]string{"0.20261229": "0.20261229.0", "2": "2.0.0", "1.2.3+4+gabc": "1.2.3", "1.2~rc1": "1.2.0", "1.2.3.4": "1.2.3"} {
		require.Equal(t, want, semanticVersion(version))
	}
}
