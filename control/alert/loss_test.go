package alert

import (
	"crypto/rand"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/node/health"
)

// crashes are problems whose texts do not compress.
func crashes(name string, n int) (all []health.Problem) {
	for i := range n {
		all = append(all, health.Criticalf(health.VMCrashed, fmt.Sprint("vm ", name, i), "%s", rand.Text()+rand.Text()+rand.Text()))
	}
	return all
}

func TestAnOpenAlertOutlastsAFullQueue(t *testing.T) {
	inBed(t, single, func(b *bed) {
		b.set(func() { b.broken["ops"] = true })
		for round := range 8 {
			b.report("a", append(crashes(fmt.Sprint(round, "-"), 40), mirror)...)
			time.Sleep(3 * time.Minute)
		}
		b.report("a", mirror)
		time.Sleep(tenMinutes)
		b.set(func() { b.broken["ops"] = false })
		time.Sleep(2 * tenMinutes)
		last := map[string]string{}
		for _, event := range b.take("ops") {
			what, alert, _ := strings.Cut(event, " ")
			require.NotEqual(b, last[alert], what, "twice in a row: %s", event)
			last[alert] = what
		}
		require.True(b, b.dropped)
		require.Equal(b, "raised", last["mirror-degraded pool tank"])
	})
}

func TestAWorkingReceiverMissesNothingOfABurst(t *testing.T) {
	inBed(t, three, func(b *bed) {
		b.set(func() { b.nodes["c"].cut = true })
		time.Sleep(tenMinutes)
		b.take("ops")
		all := crashes("", 40)
		for _, event := range []string{"raised", "cleared"} {
			for n := 1; n <= len(all); n++ {
				time.Sleep(time.Second)
				if event == "raised" {
					b.report("c", all[:n]...)
				} else {
					b.report("c", all[n:]...)
				}
			}
			var want []string
			for _, p := range all {
				want = append(want, fmt.Sprint(event, " ", p.Kind, " ", p.Object))
			}
			b.expect(tenMinutes, want...)
		}
	})
}
