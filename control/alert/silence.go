package alert

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/api/errcode"
	"ringo/api/errcode/remedy"
	v1 "ringo/api/v1"
	"ringo/control/alert/notify"
	"ringo/control/replicated"
	"ringo/internal/limits"
	"ringo/internal/vmid"
	"ringo/node/health"
)

const (
	maxSilences    = 100
	maxSilenceTime = 366 * 24 * time.Hour
	maxComment     = 200
)

// Silences keep alerts from the receivers for a time. Any goroutine may use them.
type Silences struct {
	table  replicated.Table
	findVM func(name string) (vmid.Ref, bool)
}

// Kinds lists the kinds of alerts.
func Kinds() []string {
	all := []string{FailoverKind, SummaryKind}
	for _, k := range health.Kinds() {
		all = append(all, string(k))
	}
	slices.Sort(all)
	return all
}

// List returns the silences that are in force, sorted by their end. They show the present names of their VMs.
func (s Silences) List() []v1.Silence {
	all := s.inForce()
	for i, x := range all {
		if x.VMID == "" {
			continue
		}
		if vm, ok := s.findVM(vmid.ID(x.VMID).Selector()); ok {
			all[i].Object = health.WithVM(x.Object, vm.Name)
		}
	}
	return all
}

func (s Silences) inForce() (all []v1.Silence) {
	for id := range s.table.All() {
		if x, ok := replicated.Decode[v1.Silence](s.table, id); ok && time.Now().Before(x.Until) {
			all = append(all, x)
		}
	}
	slices.SortFunc(all, func(a, b v1.Silence) int { return cmp.Or(a.Until.Compare(b.Until), cmp.Compare(a.ID, b.ID)) })
	return all
}

// Add begins one.
func (s Silences) Add(ctx context.Context, user string, n v1.NewSilence) (done v1.Silenced, err error) {
	invalid := func(format string, args ...any) error {
		return errcode.Invalid.New(fmt.Sprintf(format, args...), "")
	}
	switch {
	case n.Kind != "" && !slices.Contains(Kinds(), n.Kind):
		return done, invalid("kind: found %s, expected one of %s", limits.Quote(n.Kind), strings.Join(Kinds(), ", "))
	case n.For < 1 || n.For > int(maxSilenceTime/time.Second):
		return done, invalid("for: found %d seconds, expected 1 second to 366 days", n.For)
	case n.Object != notify.Line(n.Object, maxObject) || n.Node != notify.Line(n.Node, maxObject) || n.Comment != notify.Line(n.Comment, maxComment):
		return done, invalid("object, node and comment are each one line of at most %d bytes", maxComment)
	case n.Object != "" && !strings.ContainsAny(n.Object, " *") && !slices.Contains([]string{"cluster", "ca", others}, n.Object):
		err := invalid(`object: found %s, expected a type and a name, such as "vm web"`, limits.Quote(n.Object))
		return done, errcode.WithRemedy(err, remedy.ListAlerts)
	case len(s.inForce()) >= maxSilences:
		return done, errcode.Conflict.New(fmt.Sprintf("there are %d silences already", maxSilences), "end some")
	}
	done.Silence = v1.Silence{
		ID: strings.ToLower(rand.Text()[:8]), Kind: n.Kind, Object: n.Object, Node: n.Node,
		Until: stamp(time.Now().Add(time.Duration(n.For) * time.Second)), Comment: n.Comment, User: user,
	}
	if name := health.VMOf(n.Object); name != "" {
		if vm, ok := s.findVM(name); ok { // else it is a pattern, or a VM that is yet to be created
			done.Object, done.VMID = health.WithVM(n.Object, vm.Name), string(vm.ID)
		}
	}
	text, _ := json.Marshal(done.Silence) // it cannot fail
	done.Warnings, err = s.table.Set(context.WithoutCancel(ctx), done.ID, text)
	return done, err
}

// End ends one early.
func (s Silences) End(ctx context.Context, id string) (v1.Applied, error) {
	if _, ok := s.table.Get(id); !ok {
		return v1.Applied{}, errcode.NotFound.Suggest("there is no silence "+limits.Quote(id), remedy.ListSilences)
	}
	return v1.Applied{Warnings: s.table.Delete(context.WithoutCancel(ctx), id)}, nil
}

// matcher returns a function that reports whether a current silence matches an alert.
func (s Silences) matcher() func(v1.Alert) bool {
	all := s.inForce()
	return func(a v1.Alert) bool {
		return slices.ContainsFunc(all, func(x v1.Silence) bool {
			return coversObject(x, a) && (x.Kind == "" || x.Kind == a.Kind) && (x.Node == "" || x.Node == a.Node)
		})
	}
}

// coversObject reports whether a silence is for an alert's object. A silence of a VM also covers its jobs and rules.
func coversObject(x v1.Silence, a v1.Alert) bool {
	silenced, object := x.Object, a.Object
	if x.VMID != "" && a.VMID != "" {
		silenced, object = objectByID(silenced, x.VMID), objectByID(object, a.VMID)
	}
	if prefix, open := strings.CutSuffix(silenced, "*"); open {
		return strings.HasPrefix(object, prefix)
	}
	return silenced == "" || silenced == object || strings.HasPrefix(object, silenced+" job ") || strings.HasPrefix(object, silenced+" rule ")
}

// expire deletes the silences that have ended.
func (s Silences) expire() {
	for id := range s.table.All() {
		if x, ok := replicated.Decode[v1.Silence](s.table, id); ok && time.Now().After(x.Until) {
			s.table.DeleteLater(id)
		}
	}
}
