package alert

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"ringo/api/bundle"
	"ringo/api/errcode/remedy"
	"ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/node/health"
)

// incident is the body of a request to PagerDuty's Events API, version 2.
type incident struct {
	Action  string `json:"event_action"`
	Key     string `json:"dedup_key"`
	Payload struct{ Summary, Severity string }
}

const (
	batchTemplate = `{"event_action": "trigger", "payload": {"summary": "{{text}}", "severity": "{{severity}}"}}`
	eventTemplate = `{"event_action": "{{action}}", "dedup_key": "{{id}}", "payload": {"summary": "{{text}}", "severity": "{{severity}}"}}`
)

// serveWebhook has the real sender deliver to the receiver ops, whose server refuses a request if refuse returns a
// status. The result takes the accepted requests. The receiver alive is a heartbeat.
func (b *bed) serveWebhook(template string, refuse func(incident) int) (take func() []incident) {
	var got []incident
	sender := notify.Sender{Node: "a", Dial: func(context.Context, string, string) (net.Conn, error) {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			var x incident
			if q, err := http.ReadRequest(bufio.NewReader(server)); err != nil || json.NewDecoder(q.Body).Decode(&x) != nil {
				return
			}
			var status int
			b.set(func() {
				if status = refuse(x); status == 0 {
					status, got = http.StatusAccepted, append(got, x)
				}
			})
			fmt.Fprintf(server, "HTTP/1.1 %d X\r\nContent-Length: 0\r\n\r\n", status)
		}()
		return client, nil
	}}
	synctest.Wait()
	b.nodes["a"].engine.cfg.Send = func(ctx context.Context, r bundle.Receiver, m v1.AlertMessage) error {
		if r.Heartbeat != "" {
			return b.deliver("a", r, m)
		}
		return sender.Send(ctx, r, m)
	}
	b.set(func() {
		b.receivers = []bundle.Receiver{{Name: "ops", Webhook: "http://pager.example/", Template: template}, {Name: "alive", Heartbeat: "x", Every: time.Minute}}
	})
	return func() (all []incident) {
		b.set(func() { all, got = got, nil })
		return all
	}
}

func overdue(n int) (all []health.Problem) {
	for i := range n {
		all = append(all, health.Criticalf(health.Backup, fmt.Sprintf("vm web-%02d", i), "the last backup of web-%02d is old, %s", i, strings.Repeat("very ", 22)).OfCluster())
	}
	return all
}

func summaries(all []incident) (text string) {
	for _, x := range all {
		text += x.Payload.Summary + "\n"
	}
	return text
}

func TestRefusedMessagesBlockNothing(t *testing.T) {
	for name, c := range map[string]struct {
		refuses func(incident) bool
		named   int // of the ten VMs
	}{
		"above 1,024 bytes": {func(x incident) bool { return len(x.Payload.Summary) > 1024 }, 10},
		"above 160 bytes":   {func(x incident) bool { return len(x.Payload.Summary) > 160 }, 10},
		"one name":          {func(x incident) bool { return strings.Contains(x.Payload.Summary, "web-03") }, 9},
		"all clears":        {func(x incident) bool { return x.Payload.Severity == "info" }, 10},
	} {
		for _, status := range []int{http.StatusBadRequest, http.StatusForbidden, http.StatusRequestEntityTooLarge, http.StatusInternalServerError} {
			t.Run(fmt.Sprint(name, " ", status), func(t *testing.T) {
				inBed(t, []string{"a"}, func(b *bed) {
					take := b.serveWebhook(batchTemplate, func(x incident) int {
						if c.refuses(x) {
							return status
						}
						return 0
					})
					b.report("a", overdue(10)...)
					time.Sleep(20 * time.Minute)
					got := take()
					require.Equal(b, c.named, strings.Count(summaries(got), "CRITICAL backup, vm web-"))
					require.Equal(b, 10, strings.Count(summaries(got), "CRITICAL backup"), "each event or its substitute, once")
					b.report("a")
					time.Sleep(30 * time.Minute)
					b.report("a", health.Criticalf(health.UPS, "ups rack", "it is on battery"))
					time.Sleep(5 * time.Minute)
					require.Contains(b, summaries(take()), "on battery")
				})
			})
		}
	}
}

func TestReceiverThatRefusesAllLosesNothingAndStopsTheHeartbeat(t *testing.T) {
	for _, status := range []int{http.StatusBadRequest, http.StatusInternalServerError, http.StatusServiceUnavailable} {
		inBed(t, []string{"a"}, func(b *bed) {
			take := b.serveWebhook(batchTemplate, func(incident) int { return status })
			b.report("a", overdue(3)...)
			time.Sleep(2 * time.Minute)
			require.NotEmpty(b, b.take("alive"))
			time.Sleep(time.Hour)
			require.Empty(b, b.take("alive"))
			require.Contains(b, b.nodes["a"].engine.Receivers()[1].Problem, "withheld")
			b.set(func() { status = 0 })
			time.Sleep(10 * time.Minute)
			require.Equal(b, 3, strings.Count(summaries(take()), "is old, "+strings.Repeat("very ", 21)))
			require.NotEmpty(b, b.take("alive"))
		})
	}
}

// The server returns between two requests of one attempt, so it seems to have refused only the earlier ones.
func TestEndOfAnOutageReplacesNoEvent(t *testing.T) {
	for failures := suspectAfter; failures < suspectAfter+5; failures++ {
		inBed(t, []string{"a"}, func(b *bed) {
			requests := 0
			take := b.serveWebhook(eventTemplate, func(incident) int {
				requests++
				if requests <= failures {
					return http.StatusBadGateway
				}
				return 0
			})
			b.report("a", overdue(1)...)
			time.Sleep(20 * time.Minute)
			require.Contains(b, summaries(take()), overdue(1)[0].Text[:140], "after %d failures", failures)
		})
	}
}

func TestPagerResolvesWhatItHasTriggered(t *testing.T) {
	inBed(t, []string{"a"}, func(b *bed) {
		b.set(func() { b.receivers = nil })
		b.report("a", overdue(3)...) // a new receiver gets these
		time.Sleep(time.Minute)
		take := b.serveWebhook(eventTemplate, func(incident) int { return 0 })
		b.report("a", overdue(5)...)
		time.Sleep(2 * time.Minute)
		open := map[string]bool{}
		for _, x := range take() {
			require.Equal(b, []any{"trigger", "critical", false}, []any{x.Action, x.Payload.Severity, open[x.Key]})
			open[x.Key] = true
		}
		require.Len(b, open, 5)
		b.report("a")
		time.Sleep(3 * time.Minute)
		for _, x := range take() {
			require.Equal(b, []any{"resolve", "info", true}, []any{x.Action, x.Payload.Severity, open[x.Key]})
			delete(open, x.Key)
		}
		require.Empty(b, open)
	})
}

func TestOpenAlertHidesNoFurtherProblem(t *testing.T) {
	inBed(t, three, func(b *bed) {
		job := func(text string) health.Problem {
			return health.Criticalf(health.Backup, "vm db", "%s", text).OfCluster()
		}
		b.report("a", job("cloud fails"))
		b.expect(time.Minute, "raised backup vm db")
		b.report("b", job("cloud fails, in other words"))
		b.expect(time.Minute)
		b.report("a", job("cloud fails"), job("nas fails"))
		b.expect(time.Minute, "escalated backup vm db")
		require.Equal(b, "nas fails; cloud fails", b.nodes["a"].engine.List().Open[0].Text)
		b.expect(2 * time.Hour)
	})
}

func TestFullPoolNamesTheVMsOfAllNodes(t *testing.T) {
	inBed(t, three, func(b *bed) {
		full := func(text string) health.Problem {
			return health.Criticalf(health.PoolFull, "pool tank", "%s", text).OfCluster()
		}
		b.report("a", full("it is full"), full("web waits"))
		b.expect(time.Minute, "raised pool-full pool tank")
		b.report("b", full("it is full"), full("db waits"))
		b.expect(time.Minute, "escalated pool-full pool tank")
		text := b.nodes["a"].engine.List().Open[0].Text
		require.ElementsMatch(b, []string{"it is full", "web waits", "db waits"}, strings.Split(text, "; "))
	})
}

func TestOpenAlertHasTheAdviceOfItsOnlyProblem(t *testing.T) {
	inBed(t, three, func(b *bed) {
		locked := health.Criticalf(health.PoolLocked, "pool tank", "it is locked").Suggest(remedy.ShowOrUnlockPool.For("tank")).OfCluster()
		b.report("b", locked)
		b.expect(time.Minute, "raised pool-locked pool tank")
		list := b.nodes["c"].engine.List()
		require.Contains(b, list.Open[0].Text, "ringoctl pool unlock tank")
		require.Equal(b, v1.Advice{Fact: "it is locked", Remedy: remedy.ShowOrUnlockPool.For("tank")}, list.Open[0].Advice)
		require.Zero(b, list.History[0].Advice)

		b.report("b", locked, health.Criticalf(health.PoolLocked, "pool tank", "its key is not stored").OfCluster())
		b.expect(time.Minute, "escalated pool-locked pool tank")
		require.Zero(b, b.nodes["c"].engine.List().Open[0].Advice, "the fact would hide the second problem")
	})
}
