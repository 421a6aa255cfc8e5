package main

// area is safety code with the tests nearest to it. No file is in two areas.
type area struct {
	name  string
	code  []string // a file, and after it the functions if not all of it is meant
	tests []string // packages
}

var areas = []area{
	{"prune", []string{
		"internal/backup/prune.go",
		"internal/backup/retention.go",
		"internal/backup/verify.go check",
		"internal/backup/chunks.go put has check get walk",
		"internal/backup/folder.go list",
	}, []string{"internal/backup"}},

	{"access", []string{
		"api/server/rights.go",
		"api/server/redact.go",
		"api/server/session.go",
		"api/server/users.go",
		"api/server/forward.go",
		"api/server/routes.go add stream Handle",
		"api/server/front.go front authenticated",
		"api/server/auth/auth.go",
		"api/server/auth/login.go",
		"api/server/auth/session.go",
		"api/server/auth/throttle.go",
		"api/server/proxy/forward.go destination",
		"control/users/guard.go",
		"control/users/manager.go edit Add Update Remove keepsAdministrator",
		"control/users/tokens.go NewToken valid Revoke",
		"control/users/registry.go merge",
	}, []string{"api/server/auth", "control/users", "api/server"}},

	{"fence", []string{
		"cluster/member/fence.go",
		"cluster/member/host.go",
		"cluster/agent/shared/fence.go",
		"node/storage/san/reservation.go",
	}, []string{"cluster/agent/shared", "node/storage/san", "cluster/member"}},

	{"lease", []string{
		"cluster/core/lease.go",
		"cluster/core/leader.go leaseExpiry handleRenew startReadIndex restartReadIndex grantConfirmed grant checkLiveness",
		"cluster/core/vms.go",
		"cluster/core/state/owner.go",
		"cluster/agent/commands.go",
	}, []string{"cluster/core/state", "cluster/core", "cluster/agent", "cluster/sim"}},

	{"deadline", []string{
		"hv/vm.go RunUntil Lease sooner",
		"hv/control.go resume holdOverdue expire",
		"hv/life.go runUntil expire overdue goOn",
		"node/vm/ha.go Lease Run Destroy GiveUp",
		"node/vm/hastate.go",
		"node/vm/instance.go advance setLease",
	}, []string{"hv", "node/vm", "node", "cluster/member"}},

	{"iscsi", []string{
		"storage/iscsi/reserve.go",
		"storage/iscsi/register.go",
		"storage/iscsi/registry.go",
		"storage/iscsi/evict.go",
		"storage/iscsi/ownership.go",
		"storage/iscsi/fence.go",
		"storage/iscsi/abort.go",
	}, []string{"storage/iscsi"}},

	{"nvme", []string{
		"storage/nvmetcp/reserve.go",
		"storage/nvmetcp/registry.go",
		"storage/nvmetcp/shared.go",
		"storage/nvmetcp/abort.go",
	}, []string{"storage/nvmetcp"}},

	{"mirror", []string{
		"storage/mirror/mirror.go",
		"storage/mirror/write.go",
		"storage/mirror/resync.go",
		"storage/mirror/bitmap.go",
		"storage/mirror/locks.go",
		"storage/mirror/job.go",
		"storage/mirror/badsectors.go",
	}, []string{"storage/mirror"}},

	{"commit", []string{
		"storage/pool/allocate.go allocExtent free",
		"storage/pool/commit.go",
		"storage/pool/metadata.go locked record recordVolume freeExtents",
		"storage/pool/journal.go",
		"storage/pool/pendingfree.go",
		"storage/pool/read.go",
	}, []string{"storage/pool"}},

	{"catalog", []string{
		"storage/catalog/owner.go",
		"storage/catalog/leg.go",
		"storage/catalog/route.go",
		"storage/catalog/volume.go",
		"storage/catalog/pool.go",
	}, []string{"storage/catalog"}},

	{"clusterpool", []string{
		"storage/clusterpool/hold.go",
		"storage/clusterpool/owned.go",
		"storage/clusterpool/stamp.go",
		"storage/clusterpool/freeze.go",
		"storage/clusterpool/vmdisk.go OpenForVM OpenArriving follow takeOver activate assigned",
		"storage/route/close.go",
	}, []string{"storage/clusterpool"}},
}
