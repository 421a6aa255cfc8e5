package main

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestSemanticVersion(t *testing.T) {
	for version, want := range map[string]string{"0.4": "1.0.4", "0.4~dev20261231040000+abc": "1.0.4", "2": "1.2.0", "1.2.3": "1.1.2"} {
		require.Equal(t, want, semanticVersion(version))
	}
}
