package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v4"
)

// Retention says which backups of each VM stay: the newest ones, and the newest one of each of the last
// days, weeks, months and years that have any. A backup may count for several of these.
type Retention struct{ Last, Daily, Weekly, Monthly, Yearly int }

// Expired returns those of some backups, in the order of List, that do not stay. VMs of one name count
// separately if they have another origin or UUID.
func (r Retention) Expired(all []*Backup, zone *time.Location) (expired []*Backup) {
	rules := []struct {
		count  int
		period func(*Backup, time.Time) string
	}{
		{r.Last, func(b *Backup, _ time.Time) string { return b.ID }},
		{r.Daily, func(_ *Backup, t time.Time) string { return t.Format(time.DateOnly) }},
		{r.Weekly, func(_ *Backup, t time.Time) string { return fmt.Sprint(t.ISOWeek()) }},
		{r.Monthly, func(_ *Backup, t time.Time) string { return t.Format("2006-01") }},
		{r.Yearly, func(_ *Backup, t time.Time) string { return t.Format("2006") }},
	}
	type series struct {
		name, origin, uuid string
		rule               int
	}
	periods := map[series][]string{}
	for _, b := range slices.Backward(all) {
		stays, s := false, series{name: b.Name, origin: b.Origin}
		if b.VM != nil {
			s.uuid = b.VM.UUID
		}
		for i, rule := range rules {
			s.rule = i
			if p := rule.period(b, b.Made.In(zone)); len(periods[s]) < rule.count && !slices.Contains(periods[s], p) {
				periods[s], stays = append(periods[s], p), true
			}
		}
		if !stays {
			expired = append(expired, b)
		}
	}
	slices.Reverse(expired)
	return expired
}

// Expired is Retention.Expired that counts what can be restored. Beside what the rules keep of all backups, they
// keep as many of those that pass Check, and for each part that some backups lack, as many of those that do not.
// damaged has the errors of the backups that stay and fail Check.
func (f *Folder) Expired(ctx context.Context, r Retention, all []*Backup, zone *time.Location) (expired []*Backup, damaged []error, err error) {
	var good []*Backup
	failed, lacks, parts := map[*Backup]error{}, map[*Backup][]string{}, map[string]bool{}
	checked := map[Sum]bool{}
	for _, b := range all {
		switch err := f.check(ctx, b, checked); {
		case errors.Is(err, ErrDamaged):
			failed[b] = err
		case err != nil:
			return nil, nil, err
		default:
			good, lacks[b] = append(good, b), b.lacks()
		}
		for _, part := range lacks[b] {
			parts[part] = true
		}
	}
	stays := map[*Backup]bool{}
	keep := func(of []*Backup, leftOut func(*Backup) bool) {
		of = slices.DeleteFunc(slices.Clone(of), leftOut)
		gone := map[*Backup]bool{}
		for _, b := range r.Expired(of, zone) {
			gone[b] = true
		}
		for _, b := range of {
			stays[b] = stays[b] || !gone[b]
		}
	}
	keep(all, func(*Backup) bool { return false })
	keep(good, func(*Backup) bool { return false })
	keep(good, func(b *Backup) bool { return len(lacks[b]) > 0 })
	for part := range parts {
		keep(good, func(b *Backup) bool { return slices.Contains(lacks[b], part) })
	}
	for _, b := range all {
		if !stays[b] {
			expired = append(expired, b)
		} else if failed[b] != nil {
			damaged = append(damaged, failed[b])
		}
	}
	return expired, damaged, nil
}

// lacks names the disks that were skipped, or the nodes whose settings are missing.
func (b *Backup) lacks() (parts []string) {
	if b.VM == nil {
		for _, text := range b.Settings.Omitted {
			what, _, _ := strings.Cut(text, ":") // the reason follows
			parts = append(parts, what)
		}
		return parts
	}
	var doc yaml.Node
	if yaml.Load([]byte(b.VM.Definition), &doc) != nil || len(doc.Content) == 0 {
		return []string{"its definition"}
	}
	for n, disk := range get(doc.Content[0], "disks").Content {
		if source := sourceOf(disk); source != "" && !slices.ContainsFunc(b.VM.Disks, func(d Disk) bool { return d.Number == n }) {
			parts = append(parts, source)
		}
	}
	return parts
}
