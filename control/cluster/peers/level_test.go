package peers

import (
	"net/http"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	v1 "ringo/api/v1"
	"ringo/internal/release"
)

func TestTheLevelOfAPeer(t *testing.T) {
	for _, c := range []struct {
		reports string
		routes  []string
		want    release.Level
	}{
		{"", nil, release.Level01},
		{"", []string{"/v1/cluster/settings"}, release.Level02},
		{"", []string{"/v1/cluster/settings", "/v1/backup-jobs"}, release.Level03},
		{"0.2", nil, release.Level02},
		{"7.0", nil, release.Newest},
	} {
		level, err := levelOf(v1.Node{Level: c.reports}, func(path string) error {
			if slices.Contains(c.routes, path) {
				return nil
			}
			return &v1.Error{Status: http.StatusNotFound, Found: "there is nothing at this path"}
		})
		require.NoError(t, err)
		require.Equal(t, c.want, level, c)
	}
}
