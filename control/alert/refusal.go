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
	// suspectAfter is the number of consecutive failures after which a server error is blamed on the message.
	suspectAfter = 3
	// shortText is the length to which an event's text is cut after the receiver has rejected the full text.
	shortText = 80
)

// attempt is one attempt to deliver the first events of a queue.
type attempt struct {
	receiver bundle.Receiver
	source   string
	dropped  bool // earlier events are lost
	failures int  // the number of failed attempts before this one
}

// blames reports whether an error may be caused by the message, so that another one could get through.
func (a *attempt) blames(err error) bool {
	return errors.Is(err, notify.ErrRefused) || errors.Is(err, notify.ErrServer) && a.failures >= suspectAfter
}

// deliver sends a prefix of events, and returns its length. It halves a rejected message until one event is left,
// and then tries that event's substitutes. No message can therefore block the queue.
//
// An event leaves the queue only when the receiver has accepted the event or a substitute. A receiver that rejects
// everything, for example because of a wrong key, loses no events.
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
	a.dropped = false // omit the note about dropped events, to keep the message short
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

// substitutes returns replacements for a rejected event, in the order in which to try them. The first has a
// shortened text, the second also has no names, and the third is a bare notice like the test message.
func substitutes(e v1.AlertEvent, receiver string) []v1.AlertEvent {
	short := e
	short.Text, short.VMs = notify.Line(e.Text, shortText), nil
	short.Backups = nil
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
