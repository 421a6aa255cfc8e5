package schedule

import (
	_ "embed"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/v1"
)

// Release 0.4 wrote the file, which never changes. It has the table of records at 02:05 of a site's second day. The job
// had backed up db in both nights, and was failing for web.
//
//go:embed testdata/records-6a4c0055.json
var goldenRecords04 []byte

func TestRecordsOfRelease6a4c0055PassToTheIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var stored map[string]json.RawMessage
		require.NoError(t, json.Unmarshal(goldenRecords04, &stored))
		time.Sleep(26*time.Hour + 5*time.Minute)
		s := newSite(t, map[string]string{"db": "a", "web": "a"}, nightly("night", "s3"))
		table := s.tables.Table("backup")
		for name, text := range stored {
			var r record
			require.NoError(t, json.Unmarshal(text, &r))
			again, err := json.Marshal(r)
			require.NoError(t, err)
			require.JSONEq(t, string(text), string(again), "no field is lost or added")
			require.NoError(t, table.SetLater(name, text))
		}
		a := s.start("a")
		made := s.after(time.Hour)
		require.Len(t, made, 1)
		require.Contains(t, made[0], "night/web")

		s.with(func() {
			s.placed = map[string]string{"sql": "a", "web": "a"}
			s.identities = map[string]v1.VMIdentity{"sql": {ID: "A", Claim: v1.VMClaim{Name: "db"}}, "web": {ID: "B", Claim: v1.VMClaim{Name: "web"}}}
		})
		require.Empty(t, s.after(time.Hour), "neither is due")
		r, _ := a.records.get(subject{"night", "A"})
		require.Equal(t, []string{"2n2pqn", "db/02:00", "abcd"}, []string{r.Series, r.Last, r.Owner})
	})
}
