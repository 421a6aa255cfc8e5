package storage

import (
	"time"

	"ringo/api/errcode/remedy"
	"ringo/internal/plural"
	"ringo/node/health"
	"ringo/storage/catalog"
)

// errorTime is how long a disk is reported as a problem after it has returned a bad block.
const errorTime = 24 * time.Hour

// BadBlocks counts the wrong and unreadable blocks that pools have found, by the name of the whole disk.
func (s *Pools) BadBlocks() map[string]uint64 {
	byLUN, byDisk := map[uint64]uint64{}, map[string]uint64{}
	for _, m := range s.Managers() {
		for id, l := range m.State().LUNs {
			if n := l.Errors.Checksum + l.Errors.Read; n > 0 {
				byLUN[uint64(id)] = n
			}
		}
	}
	if len(byLUN) > 0 { // find the disks by their headers, since the catalog's names may be outdated
		for _, h := range s.disks.Headers() {
			byDisk[h.At.Host().Name] += byLUN[h.LUN()]
		}
	}
	return byDisk
}

// damageProblems reports what reads and scrubs have found in the LUNs of a pool, and in some of its volumes.
func damageProblems(s *catalog.State, pool string, volumes []*catalog.Volume) (all []health.Problem) {
	for _, l := range s.LUNsOf(pool) {
		kind := map[bool]string{true: "LUN", false: "disk"}[l.Node == ""]
		object := map[bool]string{true: "lun ", false: "disk "}[l.Node == ""] + l.String()
		if e := l.Errors; e.Last != 0 && time.Since(time.Unix(e.Last, 0)) < errorTime {
			all = append(all, health.Warningf(health.DiskErrors, object, "the %s %s of pool %s has had %s and %s; scrub the pool, and replace it if they rise",
				kind, l, pool, plural.Of(int(e.Checksum), "checksum error"), plural.Of(int(e.Read), "read error")).OfCluster())
		}
	}
	for _, v := range volumes {
		object := "volume " + v.FullName()
		switch {
		case !v.Listed():
		case v.Damaged:
			p := health.Criticalf(health.DataDamaged, object, "the volume %s or a snapshot of it has blocks without a sound copy, so reads of them, backups, clones and moves fail", v.FullName())
			all = append(all, p.Suggest(remedy.RestoreOrSalvage.For(v.FullName())).OfCluster())
		case v.Scrub.Differing > 0:
			all = append(all, health.Criticalf(health.DataDamaged, object, "the copies of the volume %s differ in %s without a checksum, so its guest may read wrong data; "+
				"check or restore its files, and then scrub the pool", v.FullName(), plural.Of(int(v.Scrub.Differing), "block")).OfCluster())
		}
	}
	return all
}
