package alert

import (
	"context"
	"errors"

	"ringo/api/bundle"
	"ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/node/health"
)

const (
	// suspectAfter is after how many failures in a row a server's error is blamed on the message.
	suspectAfter = 3
	// shortText is the size of an event's text after the receiver has refused it whole.
	shortText = 80
)

// attempt is one attempt to deliver the first events of a queue.
type attempt struct {
	receiver bundle.Receiver
	source   string
	dropped  bool // earlier events are lost
	failures int  // of the attempts before it
}

// blames reports whether an error may be caused by the message, so that another one could get through.
func (a *attempt) blames(err error) bool {
	return errors.Is(err, notify.ErrRefused) || errors.Is(err, notify.ErrServer) && a.failures >= suspectAfter
}

// deliver sends the first n of some events. It halves a message that is refused, and replaces a single event by
// its substitutes. So no message blocks the queue, and an event leaves the queue only when the receiver has accepted
// something for it: one that refuses everything, as with a wrong key, loses nothing.
func (e *Engine) deliver(ctx context.Context, a attempt, events []v1.AlertEvent) (n int, err error) {
	send := func(events ...v1.AlertEvent) error {
		return e.cfg.Send(ctx, a.receiver, notify.NewMessage(a.source, events, a.dropped))
	}
	for n = len(events); ; n /= 2 {
		if err = send(events[:n]...); !a.blames(err) {
			return n, err
		} else if n == 1 {
			break
		}
	}
	a.dropped = false // its note makes a message longer
	for _, substitute := range substitutes(events[0], a.receiver.Name) {
		if again := send(substitute); accepted(again) {
			if errors.Is(err, notify.ErrServer) && accepted(send(events[0])) { // it was an outage, which has just ended
				return 1, again
			}
			e.cfg.Warnf("alerts: receiver %s refuses the event %s of %s, %s, and got a substitute: %v", a.receiver.Name, events[0].Event, events[0].Kind, events[0].Object, err)
			return 1, again
		} else if !a.blames(again) {
			break
		}
	}
	return 1, err
}

func accepted(err error) bool { return err == nil || errors.Is(err, notify.ErrPartly) }

// substitutes stand for an event that a receiver refuses, each with less of it: a short text, no names, and then
// only a notice like the test message.
func substitutes(e v1.AlertEvent, receiver string) []v1.AlertEvent {
	short := e
	short.Text, short.VMs = notify.Line(e.Text, shortText), nil
	anonymous := short
	anonymous.Object, anonymous.Node, anonymous.Text = "receiver "+receiver, "", "it has refused the text; see ringoctl alert history"
	notice := anonymous
	notice.ID = e.ID + "-refused"
	notice.Event = v1.AlertOccurred
	notice.Kind = string(health.Receiver)
	notice.Severity = string(health.Warning)
	notice.Text = "it has refused an event; see ringoctl alert history"
	return []v1.AlertEvent{short, anonymous, notice}
}
