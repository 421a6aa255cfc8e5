package main

import "strings"

// none is a budget that does not exist.
const none = -1

// budget is what a row is held against.
type budget struct {
	name, unit string
	must, aim  float64 // none: no such figure
}

// svmBudgets are the rows in QEMU, on AMD-V, that have one. A measured row
// without a budget is reported all the same.
var svmBudgets = append([]budget{
	{"cpuid", unitTicks, 600, 280},
	{"port-read", unitTicks, 900, 450},
	{"port-read-uart", unitTicks, 900, 450},
	{"cr0-wp", unitTicks, 1500, 600},
	{"mmio-write", unitTicks, 1800, 700},
	{"self-ipi-xapic", unitTicks, 2500, 900},
	{"self-ipi-x2apic", unitTicks, 2500, 900},

	{"nested-exit", unitTicks, 2500, none},
	{"nested-shadow-fault", unitTicks, 4000, none},
	{"nested-cpuid-kvm", unitTicks, 12000, none},
	{"nested-cpuid-ringo", unitTicks, 7000, none},

	{"cpuid: vmload", unitCount, 2, none}, // one set: the guest's and the host's
	{"cpuid: vmsave", unitCount, 1, none},
	{"port-read: wrmsr", unitCount, 0, none},
	{"port-read: xcr", unitCount, 1, none}, // an XGETBV, for the emulator's sake

	{rowShootdownShare, unitPercent, 100, 60},

	{"linux-boot", unitMTicks, 1550, none},
	{"linux-boot-exits", unitCount, 8000, none},
	{"vm-memory", unitKiB, 1024, 256},

	{"disk-ram-read-1", unitTicks, 4500, 3500},
	{"disk-ram-read-32", unitTicks, 1600, 1000},
	{"net-round-trip", unitTicks, 45000, 35000},
	{"net-tcp-mib", unitMTicks, 2.5, 1.5},
	{"own-tcp-mib", unitMTicks, 4, 1.5},

	{"migrate-idle", unitMillis, 30, 10},
	{"migrate-busy", unitMillis, 50, 25},
	{"migrate-link-unused", unitPercent, 20, 10},

	{rowLiveOne, unitMillis, 200, 100},
	{rowLiveLarge, unitMillis, 400, 150},
	{rowLiveSmall, unitMillis, 1500, 600},
	{rowLiveMany, unitMillis, 700, 300},
	{rowLiveLargeMany, unitMillis, 900, 400},
	{rowFirstListing, unitMillis, 10_000, 3_000},
	{rowOneFile, unitMiB, 200, 30},
	{rowBootRatio, unitPercent, 300, 150},
	{rowLivePanic, unitMillis, 100, 20},
	{rowLiveFallback, unitMillis, 300, 150},

	{"ft-idle-pause", unitMicros, 500, 200},
	{"ft-idle-traffic", unitKBPerSecond, 1000, 100},
	{rowPauseGrowth, unitPercent, 200, 120},
	{"ft-request-median", unitMicros, 3000, 1000},
	{"ft-request-p99", unitMicros, 10000, 3000},
	{"ft-compute-slowdown", unitPercent, 15, 5},
	{"ft-postgres-slowdown", unitPercent, 200, 50},

	{rowScanLarge, unitPercent, 1, 0.5},
	{rowScanSmall, unitPercent, 1, 0.5},
	{rowLoss, unitPercent, 10, 3},
	{rowLossEarly, unitPercent, 10, 3},
}, commonBudgets...)

// vmxBudgets are the rows in Bochs, on VT-x.
var vmxBudgets = append([]budget{
	{"cpuid", unitTicks, 450, 250},
	{"port-read", unitTicks, 800, 420},
	{"port-read-uart", unitTicks, 800, 420},
	{"cr0-wp", unitTicks, none, 40},
	{"eoi-xapic", unitTicks, 500, 40},
	{"self-ipi-xapic", unitTicks, 1800, 700},
	{"eoi-x2apic", unitTicks, 500, 40},
	{"self-ipi-x2apic", unitTicks, 1800, 700},

	{"nested-exit", unitTicks, 4000, none},
	{"nested-shadow-fault", unitTicks, 4000, none},
	{"nested-cpuid-kvm", unitTicks, 6000, none},
	{"nested-cpuid-ringo", unitTicks, 8000, none},

	{"port-read: wrmsr", unitCount, 2, none}, // LSTAR, there and back
	{"port-read: xcr", unitCount, 0, none},

	{"linux-boot-exits", unitCount, 8000, none},
	{"vm-memory", unitKiB, 1024, 256},
}, commonBudgets...)

// commonBudgets do not depend on the processor.
var commonBudgets = []budget{
	{"cpuid: vmrun", unitCount, 1, none},
	{"cpuid: wrmsr", unitCount, 0, none},
	{"cpuid: xsave", unitCount, 0, none},
	{"cpuid: cr-write", unitCount, 0, none},
	{"cpuid: vmread", unitCount, 4, none},
	{"cpuid: lock", unitCount, 2, none},

	{"linux-boot-host", unitPercent, 5, none},

	{"entry-to-guest", unitMillis, 130, 100},
	{"entry-to-api", unitMillis, 500, 200},
	{"entry-to-banner-8", unitMillis, 300, 150},
	{"image", unitMiB, 15.5, none},
	{"host-memory", unitMiB, 64, 48},
	{"managed-memory", unitMiB, 96, 48},
}

// budgetOf gives the budget of a row.
func budgetOf(budgets []budget, name string) (budget, bool) {
	for _, b := range budgets {
		if b.name == name {
			return b, true
		}
	}
	return budget{}, false
}

// budgetsOf are the names of all budgets that begin with a text.
func budgetsOf(budgets []budget, prefix string) []string {
	var names []string
	for _, b := range budgets {
		if strings.HasPrefix(b.name, prefix) {
			names = append(names, b.name)
		}
	}
	return names
}
