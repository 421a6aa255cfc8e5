package server

import (
	"net/url"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestHistoryFilter(t *testing.T) {
	for query, want := range map[string][2]bool{"": {true, true}, "vms=true": {true, true}, "vm=b": {false, true}, "vm=c": {}, "vms=false": {}} {
		values, err := url.ParseQuery(query)
		require.NoError(t, err)
		wanted, _, err := historyFilter(values)
		require.NoError(t, err)
		require.Equal(t, want, [2]bool{wanted("a"), wanted("b")}, query)
	}
	for _, key := range []string{"vms", "other", "range"} {
		_, _, err := historyFilter(url.Values{key: {"x"}})
		require.ErrorContains(t, err, key)
	}
}

func TestHistoryRanges(t *testing.T) {
	for query, want := range map[string]string{"": "hours", "week=true": "week", "week=false&range=year": "year", "week=true&range=month": ""} {
		values, err := url.ParseQuery(query)
		require.NoError(t, err)
		_, got, err := historyFilter(values)
		require.Equal(t, want, got, query)
		require.Equal(t, want == "", err != nil, query)
	}
}
