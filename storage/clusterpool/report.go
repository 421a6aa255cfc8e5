package clusterpool

import (
	"slices"
	"time"

	"ringo/storage/catalog"
	"ringo/storage/pool"
)

// The owner of a volume reports its size, its use and its snapshots to the catalog. Every member stores each report. So a
// guest that fills its disk must cause few of them, and short ones.

const (
	// useSteps is the fraction of a volume's use by which that must change to be reported within reportInterval.
	useSteps = 32
	// maxUseAge is how long a smaller change goes unreported.
	maxUseAge = time.Hour
)

// report tells the catalog the volume's size, use and snapshots if they have changed, with more changes.
func (o *owned) report(u catalog.Update) error {
	o.reporting.Lock()
	defer o.reporting.Unlock()
	now := o.content.describe()
	if o.differsOnlyInUse(now) && now.Used == o.reported.Used && u == (catalog.Update{}) {
		return nil
	}
	return o.send(now, u)
}

// reportIfDue is the periodic report. It leaves out a small change of the use.
func (o *owned) reportIfDue() error {
	o.reporting.Lock()
	defer o.reporting.Unlock()
	now, before := o.content.describe(), o.reported.Used
	change := max(now.Used, before) - min(now.Used, before)
	if o.differsOnlyInUse(now) && (change == 0 || change < before/useSteps && time.Since(o.reportedAt) < maxUseAge) {
		return nil
	}
	return o.send(now, catalog.Update{})
}

// differsOnlyInUse reports whether the catalog has all of a content but its use. The caller holds reporting.
func (o *owned) differsOnlyInUse(now catalog.Content) bool {
	return now.Size == o.reported.Size && o.hasReportedLists(now)
}

func (o *owned) hasReportedLists(now catalog.Content) bool {
	return !o.inDoubt && slices.Equal(now.Snapshots, o.reported.Snapshots) && slices.Equal(now.Embedded, o.reported.Embedded)
}

// send commits a report. The caller holds reporting.
func (o *owned) send(now catalog.Content, u catalog.Update) error {
	u.Content = new(now)
	u.Content.Was = o.reported.Size
	if o.hasReportedLists(now) && u.Replaces == 0 && o.manager.isFinal() {
		u.Content.Snapshots, u.Content.Embedded, u.Content.SameLists = nil, nil, true
	}
	err := o.commit(u)
	if err == nil {
		o.reported, o.reportedAt = now, time.Now()
	}
	o.inDoubt = err != nil
	return err
}

// change runs an operation on the private pool, and reports its result.
func (o *owned) change(u catalog.Update, f func(*pool.Pool) error) error {
	if err := f(o.content.pool); err != nil {
		return o.rename(err)
	}
	if err := o.report(u); err != nil {
		return err
	}
	return o.legs.stamper.stamp()
}
