package alert

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/internal/release"
	"ringo/node/health"
)

// only returns the one open alert, as a node lists it.
func (b *bed) only(node string) v1.Alert {
	b.Helper()
	open := b.nodes[node].engine.List().Open
	require.Len(b, open, 1)
	return open[0]
}

func (b *bed) acknowledge(node string) {
	_, _, err := b.nodes[node].engine.Acknowledge(b.Context(), "oli", b.only(node).ID, v1.NewAcknowledgement{Comment: "cable ordered"})
	require.NoError(b, err)
}

func TestAnAcknowledgementHoldsUntilTheAlertGetsWorseOrReturns(t *testing.T) {
	inBed(t, three, func(b *bed) {
		slow := health.Warningf(health.DiskSlow, "lun 1", "it is slow")
		b.report("b", slow)
		b.expect(time.Minute, "raised disk-slow lun 1")
		b.acknowledge("c")
		require.Equal(b, v1.Acknowledgement{User: "oli", Time: stamp(time.Now()), Comment: "cable ordered"}, b.only("a").Acknowledged)

		b.set(func() { b.receivers = append(b.receivers, bundle.Receiver{Name: "new", Webhook: "x"}) })
		b.expect(2 * orphanTime)
		require.Empty(b, b.take("new"))
		require.NotZero(b, b.only("b").Acknowledged)

		b.report("b", slow, health.Warningf(health.DiskSlow, "lun 1", "it hangs"))
		b.expect(time.Minute, "escalated disk-slow lun 1")
		require.Zero(b, b.only("c").Acknowledged, "it has a further problem")
		require.Equal(b, []string{"raised disk-slow lun 1"}, b.take("new"))
		b.acknowledge("a")
		b.report("b", health.Criticalf(health.DiskSlow, "lun 1", "it is dead"))
		b.expect(time.Minute, "escalated disk-slow lun 1")
		require.Zero(b, b.only("c").Acknowledged, "it is critical")

		b.acknowledge("a")
		b.report("b")
		b.expect(tenMinutes, "cleared disk-slow lun 1")
		b.report("b", slow)
		b.expect(time.Minute, "raised disk-slow lun 1")
		require.Zero(b, b.only("c").Acknowledged, "it has returned")
		b.expect(orphanTime)
		require.Empty(b, b.nodes["c"].engine.acknowledgements.All())
	})
}

func TestAnAcknowledgedAlertIsNotSentWhenItsSilenceEnds(t *testing.T) {
	inBed(t, single, func(b *bed) {
		e := b.nodes["a"].engine
		_, err := e.Silences.Add(b.Context(), "oli", v1.NewSilence{Node: "a", For: 120})
		require.NoError(b, err)
		b.report("a", path)
		b.expect(time.Minute)
		b.set(func() { b.level = release.Level04 })
		_, _, err = e.Acknowledge(b.Context(), "oli", b.only("a").ID, v1.NewAcknowledgement{})
		require.ErrorIs(b, err, release.ErrNotFinal)
		b.set(func() { b.level = 0 })
		b.acknowledge("a")
		b.expect(tenMinutes)
		_, _, err = e.Unacknowledge(b.Context(), b.only("a").ID)
		require.NoError(b, err)
		b.expect(time.Minute, "raised path-lost lun 1")
	})
}

func TestAListShowsAtOnceThatAProblemHasEnded(t *testing.T) {
	for _, names := range [][]string{single, three} {
		inBed(t, names, func(b *bed) {
			last := names[len(names)-1]
			b.report(last, path)
			b.expect(time.Minute, "raised path-lost lun 1")
			b.report(last)
			b.expect(interval + time.Second)
			require.True(b, b.only(last).Ended)
			b.report(last, path)
			b.expect(interval + time.Second)
			require.False(b, b.only(last).Ended)
			b.report(last)
			b.expect(interval + time.Second)
			require.False(b, b.only(last).Ended, "it comes and goes")
			b.expect(tenMinutes, "cleared path-lost lun 1")
		})
	}
}
