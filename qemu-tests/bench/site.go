package main

import (
	"context"
	"fmt"
	"os/exec"
	"regexp"
	"strconv"
)

const siteRows = "site"

var siteRow = regexp.MustCompile(`(?m)^site-row (\S+) (\S+) (\S+)$`)

// siteBudgets hold the rows of frontend/server/sitebench and frontend/web.
var siteBudgets = []budget{
	{"site-state", unitMiB, 8, 6},
	{"site-idle-cpu", unitMillis, 1000, 300},
	{"site-idle-cpu-most", unitPercent, 150, 100},
	{"site-list-vms-cpu", unitMillis, 100, 30},
	{"site-list-snapshots-cpu", unitMillis, 500, 150},
	{"site-show-vm-cpu", unitMillis, 10, 3},
	{"site-idle-page", unitKBPerSecond, 10, 1},
	{"site-page-list", unitMillis, 1000, 300},
	{"site-page-idle", unitKBPerSecond, 10, 1},
	{"site-page-sorted-idle", unitKBPerSecond, 10, 1},
	{"site-page-dashboard", unitMillis, 2000, 1000},
	{"site-page-dashboard-idle", unitKBPerSecond, 10, 1},
	{"site-backup-stored", unitKiB, 8, 0},
	{"site-snapshot-room", unitKiB, 1024, 64},
	{"site-change", unitMillis, 200, 50},
	{"site-start", unitMillis, 200, 50},
	{"site-snapshot", unitMillis, 200, 50},
	{"site-check-migration", unitMillis, 200, 50},
	{"site-failover", unitMillis, 8000, 5000},
	{"site-power-cut", unitMillis, 120_000, 30_000},
	{"site-define-1000-against-100", "times", 11, 10},
}

// site measures 16 nodes with 2,000 VMs. They run natively, in simulated time, which only a test has. The page
// is measured after that, in real time, so the two must not run side by side.
func (l *lab) site(ctx context.Context) []Row {
	out, err := exec.CommandContext(ctx, "go", "test", "-p", "1", "-count", "1", "-v", "-timeout", "3h", "-run", "^Test(Site|Maxima|Defining)$",
		"ringo/frontend/server/sitebench", "ringo/frontend/web", "-site").CombinedOutput()
	return siteRowsOf(out, err)
}

func siteRowsOf(out []byte, failure error) (rows []Row) {
	for _, m := range siteRow.FindAllSubmatch(out, -1) {
		if value, err := strconv.ParseFloat(string(m[3]), 64); err == nil {
			rows = append(rows, newRow(siteRows+"-"+string(m[1]), string(m[2]), value))
		}
	}
	if failure != nil {
		const shown = 2000
		rows = append(rows, failed(fmt.Errorf("%w: %s", failure, out[max(len(out)-shown, 0):]), siteRows)...)
	}
	return rows
}
