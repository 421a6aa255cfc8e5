package main

// area is safety code with the tests nearest to it. No file is in two areas.
type area struct {
	name  string
	code  []string // a file, and after it the functions if not all of it is meant
	tests []string // packages
}

var areas = []area{
	{"prune", []string{
		"control/backup/prune.go",
		"control/backup/retention.go",
		"control/backup/verify.go check",
		"control/backup/chunks.go put has check get walk",
		"control/backup/folder.go list",
	}, []string{"control/backup"}},

	{"access", []string{
		"frontend/server/rights.go",
		"frontend/server/redact.go",
		"frontend/server/session.go",
		"frontend/server/users.go",
		"frontend/server/forward.go",
		"frontend/server/routes.go add register stream",
		"frontend/server/front.go front authenticated",
		"frontend/server/auth/auth.go",
		"frontend/server/auth/login.go",
		"frontend/server/auth/session.go",
		"frontend/server/auth/throttle.go",
		"frontend/server/proxy/forward.go destination",
		"control/user/users/guard.go",
		"control/user/users/manager.go edit Add Update Remove keepsAdministrator",
		"control/user/users/tokens.go NewToken valid Revoke",
		"control/user/users/registry.go merge",
	}, []string{"frontend/server/auth", "control/user/users", "frontend/server"}},

	{"localpool", []string{
		"storage/state/history.go",
		"storage/state/copy.go",
		"storage/state/mirror.go",
		"storage/localpool/open.go",
		"storage/localpool/log.go",
		"storage/localpool/member.go",
	}, []string{"storage/state", "storage/localpool"}},

	{"fence", []string{
		"cluster/member/fence.go",
		"cluster/member/host.go",
		"cluster/agent/shared/fence.go",
		"node/storage/san/reservation.go",
	}, []string{"cluster/agent/shared", "node/storage/san", "cluster/member"}},

	{"output-commit", []string{
		"machine/output/gate.go Commit next",
		"machine/output/hold.go Cut",
		"machine/output/disk.go Submit track takeHeld",
		"machine/output/link.go Send",
	}, []string{"machine/output", "hv"}},

	{"checksums", []string{
		"storage/clusterpool/checksum/format.go",
		"storage/clusterpool/checksum/sum.go Matches",
		"storage/clusterpool/checksum/table.go LookupWith Current Load",
		"storage/clusterpool/checksum/store.go Seal Stored",
		"storage/clusterpool/mirror/reconcile.go",
		"storage/clusterpool/mirror/segments.go readSegment storeSegment copySegment seal",
		"storage/clusterpool/mirror/verify.go beginVerified verify readSound readNearest copyVerified",
		"storage/clusterpool/checksums.go addChecksums followLayout",
		"storage/clusterpool/scrub.go needsScrub report",
		"storage/catalog/scrub.go updateIntegrity noteDamage",
	}, []string{"storage/catalog", "storage/clusterpool/checksum", "storage/clusterpool/mirror", "storage/clusterpool", "storage/clusterpool/poolsim"}},

	{"merge", []string{
		"storage/pool/mergedown.go prefersDown mergeDown pin pinIf referrersOf fits",
		"storage/pool/compact.go move copyAndReplace Cut",
	}, []string{"storage/pool"}},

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
	}, []string{"hv", "node/vm", "node", "node/migration", "node/snapshot", "cluster/member"}},

	{"iscsi", []string{
		"storage/scsi/reserve.go",
		"storage/scsi/register.go",
		"storage/scsi/registry.go",
		"storage/scsi/evict.go",
		"storage/scsi/ownership.go",
		"storage/scsi/fence.go",
		"storage/scsi/abort.go",
	}, []string{"storage/scsi", "storage/iscsi"}},

	{"nvme", []string{
		"storage/nvmetcp/reserve.go",
		"storage/nvmetcp/registry.go",
		"storage/nvmetcp/shared.go",
		"storage/nvmetcp/abort.go",
	}, []string{"storage/nvmetcp"}},

	{"nfs", []string{
		"storage/nfs/lun/keys.go Register tryExpel enter retire preempt expel replaceClient WriteUnchecked",
		"storage/nfs/lun/probe.go ProbeDrain probeOnce",
		"storage/nfs/lun/task.go Submit partEnded finish",
		"storage/nfs/lun/part.go Answered advance decode Failed",
		"storage/nfs/lun/cache.go intact reported failFlush",
		"storage/nfs/file.go WriteFile store",
	}, []string{"storage/nfs/lun", "storage/nfs"}},

	{"mirror", []string{
		"storage/clusterpool/mirror/mirror.go",
		"storage/clusterpool/mirror/write.go",
		"storage/clusterpool/mirror/resync.go",
		"storage/clusterpool/mirror/equalize.go",
		"storage/clusterpool/mirror/legwrites.go",
		"storage/clusterpool/mirror/blockset.go",
		"storage/clusterpool/mirror/locks.go",
		"storage/clusterpool/mirror/job.go",
		"storage/clusterpool/mirror/badsectors.go",
	}, []string{"storage/clusterpool/mirror"}},

	{"marks", []string{
		"storage/clusterpool/mirror/bitmap.go",
		"storage/clusterpool/mirror/bitmapformat.go",
		"storage/clusterpool/mirror/sweep.go",
		"storage/clusterpool/mirror/flush.go",
	}, []string{"storage/clusterpool/mirror"}},

	{"replay", []string{
		"storage/clusterpool/route/flush.go",
		"storage/clusterpool/route/kept.go",
		"storage/clusterpool/route/replay.go",
		"storage/clusterpool/route/port.go wrap Settle",
		"storage/clusterpool/legset.go track degraded",
	}, []string{"storage/clusterpool/route", "storage/clusterpool"}},

	{"commit", []string{
		"storage/pool/allocate.go allocExtent free",
		"storage/pool/commit.go",
		"storage/pool/metadata.go locked record recordVolume freeExtents",
		"storage/pool/journal.go",
		"storage/pool/pendingfree.go",
		"storage/pool/read.go",
		"storage/pool/claim.go addRecords",
	}, []string{"storage/pool"}},

	{"partial", []string{
		"storage/pool/groupcommit.go",
		"storage/pool/rewrite.go",
		"storage/pool/partial.go",
		"storage/pool/merge.go",
		"storage/pool/write.go",
	}, []string{"storage/pool"}},

	{"catalog", []string{
		"storage/catalog/owner.go",
		"storage/catalog/leg.go",
		"storage/catalog/route.go",
		"storage/catalog/volume.go",
		"storage/catalog/pool.go",
		"storage/catalog/evacuate.go mark checkFailure removeReplaced needs",
		"storage/catalog/place.go placeLeg",
	}, []string{"storage/catalog"}},

	{"clusterpool", []string{
		"storage/clusterpool/hold.go",
		"storage/clusterpool/plan.go needless surplus",
		"storage/clusterpool/owned.go",
		"storage/clusterpool/report.go",
		"storage/clusterpool/stamp.go",
		"storage/clusterpool/freeze.go",
		"storage/clusterpool/vmdisk.go OpenForVM OpenArriving follow takeOver activate assigned",
		"storage/clusterpool/route/close.go",
	}, []string{"storage/clusterpool"}},

	{"encryption", []string{
		"storage/crypt/disk.go Submit Abort convert CompleteIn",
		"storage/crypt/slowwrite.go",
		"storage/crypt/tang/tang.go Recover exchangeKey",
		"storage/clusterpool/volumekey.go",
		"storage/clusterpool/sealeddefinition.go stored plain",
		"storage/clusterpool/adopt.go unlock",
		"storage/clusterpool/unlock/stored.go Sync valueFor",
		"storage/clusterpool/unlock/peers.go Answer",
	}, []string{"storage/crypt", "storage/crypt/tang", "storage/clusterpool/unlock", "storage/clusterpool"}},
}
