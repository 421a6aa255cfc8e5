package alert

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	"ringo/node/health"
)

func TestAlertsFromBeforeARestartAwaitConfirmation(t *testing.T) {
	for _, names := range [][]string{single, three} {
		inBed(t, names, func(b *bed) {
			last := names[len(names)-1]
			unconfirmed := func() map[string]bool {
				all := map[string]bool{}
				for _, a := range b.nodes[last].engine.List().Open {
					all[a.Object] = a.Unconfirmed
				}
				return all
			}
			b.report(last, path, mirror)
			b.expect(time.Minute, "raised path-lost lun 1", "raised mirror-degraded pool tank")
			require.Equal(b, map[string]bool{"lun 1": false, "pool tank": false}, unconfirmed())

			for _, name := range names {
				b.stop(name)
			}
			b.report(last)
			b.set(func() { b.receivers = append(b.receivers, bundle.Receiver{Name: "new", Webhook: "x"}) })
			for _, name := range names {
				b.start(name)
			}
			time.Sleep(90 * time.Second)
			require.Equal(b, map[string]bool{"lun 1": true, "pool tank": true}, unconfirmed())
			require.Empty(b, b.take("new"))

			b.report(last, path)
			b.expect(time.Minute)
			require.Equal(b, map[string]bool{"lun 1": false, "pool tank": true}, unconfirmed())
			require.Equal(b, []string{"raised path-lost lun 1"}, b.take("new"))

			b.expect(tenMinutes, "cleared mirror-degraded pool tank")
			require.Empty(b, b.take("new"), "it never heard of that alert")
			b.report(last)
			b.expect(tenMinutes, "cleared path-lost lun 1")
			require.Equal(b, []string{"cleared path-lost lun 1"}, b.take("new"))
		})
	}
}

func TestOutdatedAdviceIsReplacedPromptly(t *testing.T) {
	inBed(t, single, func(b *bed) {
		b.report("a", health.Warningf(health.DiskSlow, "lun 1", "it is slow").Suggest(remedy.FailAndReplaceDisk.ForItem("tank", "1")))
		b.expect(time.Minute, "raised disk-slow lun 1")
		b.report("a", health.Warningf(health.DiskSlow, "lun 1", "it is recovering"))
		b.expect(adviceInterval)
		open := b.nodes["a"].engine.List().Open
		require.Equal(b, "it is recovering", open[0].Text)
		require.Zero(b, open[0].Remedy)
	})
}
