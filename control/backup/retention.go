package backup

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ringo/internal/limits"
	"ringo/internal/yamltext"
)

// Retention selects the backups of each VM that are kept: the newest ones, and the newest one of each of
// the last days, weeks, months and years that have any. A backup may count for several of these.
type Retention struct{ Last, Daily, Weekly, Monthly, Yearly int }

// Expired returns the backups that the retention rules do not keep. The rules count for each VM and origin, whatever
// names the VM has had. A backup that is marked as kept or dated in the future never expires, and does not count
// toward any rule.
func (r Retention) Expired(all []*Backup, zone *time.Location) []*Backup {
	return r.expired(ByTime(all), historiesOf(all), zone)
}

// expired does the work of Expired. all is in the order of time.
func (r Retention) expired(all []*Backup, histories map[*Backup]history, zone *time.Location) (expired []*Backup) {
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
	type counter struct {
		history
		rule int
	}
	periods := map[counter][]string{}
	for _, b := range slices.Backward(all) {
		if b.Kept || IsAhead(b.Made) {
			continue
		}
		stays, s := false, counter{history: histories[b]}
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

// Expired applies Retention.Choose to a folder. A backup is good if it passes
// Check, and if the data that it adds to a backup which it replaces can be
// read.
func (f *Folder) Expired(ctx context.Context, r Retention, all []*Backup, zone *time.Location) (expired []*Backup, damaged []error, err error) {
	checked := map[Sum]bool{}
	return r.Choose(ctx, all, zone, func(b *Backup) error { return f.check(ctx, b, checked) }, f.Verifier().verifyChanges)
}

// Choose returns the expired backups like Expired, but takes into account what can be restored. It applies the
// rules to several sets, and keeps what any of them keeps: all backups, the good backups, and, for each part that
// some backups lack, the backups that have it.
//
// A backup is not good if check fails with ErrDamaged, or if verify fails for it and a backup that it replaces.
// damaged has the errors of the remaining backups that are not good.
func (r Retention) Choose(ctx context.Context, all []*Backup, zone *time.Location,
	check func(*Backup) error, verify func(ctx context.Context, old, b *Backup) error) (expired []*Backup, damaged []error, err error) {
	p := &pruning{all: ByTime(all), histories: historiesOf(all), lacks: map[*Backup][]string{}, failed: map[*Backup]error{}, verify: verify}
	for _, b := range all {
		switch err := check(b); {
		case errors.Is(err, ErrDamaged):
			p.failed[b] = err
		case err != nil:
			return nil, nil, err
		default:
			p.lacks[b] = b.lacks()
		}
	}
	for known := -1; known < len(p.failed); {
		known = len(p.failed)
		p.choose(r, zone)
		p.verifySuccessors(ctx)
		if ctx.Err() != nil {
			return nil, nil, ctx.Err()
		}
	}
	for _, b := range all {
		if !p.stays[b] {
			expired = append(expired, b)
		} else if p.failed[b] != nil {
			damaged = append(damaged, p.failed[b])
		}
	}
	return expired, damaged, nil
}

// pruning chooses the backups that stay.
type pruning struct {
	all       []*Backup // in the order of time
	histories map[*Backup]history
	lacks     map[*Backup][]string
	failed    map[*Backup]error
	stays     map[*Backup]bool
	verify    func(ctx context.Context, old, b *Backup) error
}

// choose applies the rules, by what is known of the backups so far.
func (p *pruning) choose(r Retention, zone *time.Location) {
	p.stays = map[*Backup]bool{}
	keep := func(leftOut func(*Backup) bool) {
		of, gone := slices.DeleteFunc(slices.Clone(p.all), leftOut), map[*Backup]bool{}
		for _, b := range r.expired(of, p.histories, zone) {
			gone[b] = true
		}
		for _, b := range of {
			p.stays[b] = p.stays[b] || !gone[b]
		}
	}
	keep(func(*Backup) bool { return false })
	keep(func(b *Backup) bool { return p.failed[b] != nil })
	keep(func(b *Backup) bool { return p.failed[b] != nil || len(p.lacks[b]) > 0 })
	parts := slices.Concat(slices.Collect(maps.Values(p.lacks))...)
	for _, part := range slices.Compact(slices.Sorted(slices.Values(parts))) {
		keep(func(b *Backup) bool { return p.failed[b] != nil || slices.Contains(p.lacks[b], part) })
	}
}

// verifySuccessors reads, for each good backup that would go, the changes in the next ones that stay, up to one
// that has all its disks. If the former can be restored, then so can these.
func (p *pruning) verifySuccessors(ctx context.Context) {
	for i, old := range p.all {
		if p.stays[old] || p.failed[old] != nil {
			continue
		}
		for _, b := range p.all[i+1:] {
			if !p.stays[b] || p.failed[b] != nil || p.histories[b] != p.histories[old] {
				continue
			}
			if err := p.verify(ctx, old, b); err != nil {
				p.failed[b] = fmt.Errorf("backup %s: %w", b.ID, err)
			} else if !slices.ContainsFunc(p.lacks[b], func(part string) bool { return !slices.Contains(p.lacks[old], part) }) {
				break
			}
		}
	}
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
	top, err := yamltext.Parse([]byte(b.VM.Definition), limits.DefinitionValues)
	if err != nil {
		return []string{"its definition"}
	}
	for n, disk := range get(top, "disks").Content {
		if source := sourceOf(disk); source != "" && !slices.ContainsFunc(b.VM.Disks, func(d Disk) bool { return d.Number == n }) {
			parts = append(parts, source)
		}
	}
	return parts
}
