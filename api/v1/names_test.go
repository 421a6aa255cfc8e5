package v1

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestNamesAreAnArrayInJSON(t *testing.T) {
	const common = `{"name":"","version":"","size":0,"used":0,"in-use":false`
	for text, v := range map[string]Volume{
		common + `}`:                        {},
		common + `,"used-by":["db","web"]}`: {UsedBy: NamesOf("db", "web")},
	} {
		got, err := json.Marshal(v)
		require.NoError(t, err)
		require.JSONEq(t, text, string(got))
		var back Volume
		require.NoError(t, json.Unmarshal(got, &back))
		require.True(t, back == v)
	}
}
