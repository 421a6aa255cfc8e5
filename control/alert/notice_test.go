package alert

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
)

// Report implements Reporter. Its mark counts the bed's notices that are reported.
func (b *bed) Report(ofCluster bool, marks map[string]int64) (fresh []Notice, next map[string]int64) {
	b.set(func() {
		if ofCluster == (len(b.names) > 1) && len(b.notices) > 0 {
			fresh, next = slices.Clone(b.notices[marks["count"]:]), map[string]int64{"count": int64(len(b.notices))}
		}
	})
	return fresh, next
}

func (b *bed) sumUp(job string, to ...string) {
	n := Notice{Alert: v1.Alert{Kind: SummaryKind, Object: "job " + job, Severity: v1.SeverityInfo}, To: to}
	b.set(func() { b.notices = append(b.notices, n) })
}

func TestNoticeIsSentOnceAcrossAChangeOfTheLeader(t *testing.T) {
	inBed(t, []string{"a", "b", "c"}, func(b *bed) {
		b.sumUp("first")
		b.expect(time.Minute, "occurred backup-summary job first")
		b.set(func() { b.leader = "b" })
		b.sumUp("second")
		b.expect(10*time.Minute, "occurred backup-summary job second")
	})
}

func TestReceiversOfANotice(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		b.set(func() {
			b.receivers = append(b.receivers, bundle.Receiver{Name: "pager", Webhook: "x", Severity: critical})
		})
		b.expect(time.Minute)
		b.sumUp("all")
		b.sumUp("named", "pager")
		b.expect(time.Minute, "occurred backup-summary job all")
		require.Equal(t, []string{"occurred backup-summary job named"}, b.take("pager"))

		_, err := b.nodes["a"].engine.Silences.Add(b.Context(), "ann", v1.NewSilence{Kind: SummaryKind, For: 3600})
		require.NoError(t, err)
		b.sumUp("all")
		b.expect(time.Minute)
	})
}

func TestSuccessesDoNotFloodTheHistory(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		b.sumUp("rare")
		for range 20 {
			b.sumUp("frequent")
			time.Sleep(5 * time.Minute)
		}
		require.Len(t, b.take("ops"), 21)
		require.Len(t, b.nodes["a"].engine.List().History, keptSuccesses+1)
	})
}
