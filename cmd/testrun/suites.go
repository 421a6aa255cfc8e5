package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"ringo/testkit/nodeseeds"
)

// suite is what a make target runs.
type suite struct {
	name  string
	parts []part
	// openEnded says that a run passes if the budget ends parts that have made progress.
	openEnded bool
}

// part is what can be run alone.
type part struct {
	name, about string
	// needs lists the make targets without which the part cannot run. wants
	// lists the targets that only some of its tests use.
	needs, wants []string
	work         work
}

const emulatorTests = "./qemu-tests/cases"

func cache(names ...string) (targets []string) {
	for _, name := range names {
		targets = append(targets, "build/cache/"+name)
	}
	return targets
}

func testAll(o options) suite {
	const (
		bochs    = `^TestCases$/^bochs-|^TestFilesOnVTx$`
		kvm      = `^TestCases$/^kvm-`
		nested   = `^TestCases$/^nested-`
		clusters = `^TestCases$/^nodes-|^Test(Witness|Sites|UPS|BackupJobs|BackupJobsToSamba|BackupJobsToGanesha|Replication|UpgradeAlone|UpgradePair|UpgradeBack|TryCluster|BlankMachines|InstallOnATrunk|OrdinaryDay|GuestsFromElsewhere|BootOptionsOnADiskOfTheLastRelease)$`
	)
	emulated := func(name, about, run, skip string, wants ...string) part {
		return part{
			name: name, about: about, needs: []string{"image", "guests"}, wants: slices.Concat([]string{"need-packages", "need-tgt"}, wants),
			work: eachTest{goTest: goTest{packages: []string{emulatorTests}, run: run, skip: skip, timeout: 4 * time.Hour}},
		}
	}
	systems := slices.Concat([]string{"test-image", "need-kernels", "need-qemu"}, cache("installer.iso"))
	return suite{name: "test-all", parts: []part{
		{name: "lint", about: "make lint", needs: []string{"need-staticcheck", "need-typescript", "page"}, work: makeTarget("lint")},
		{
			name: "unit", about: "unit tests and simulations", needs: []string{"page", "need-typescript", "need-firmware", "need-tpm"},
			wants: slices.Concat([]string{"need-packages", "need-staticcheck", "need-swtpm", "need-openssh", "need-seaweedfs", "need-minio", "need-nut", "need-tang", "need-pebble", "need-opensmtpd", "need-slapd", "need-samba", "need-oidc", "need-tgt", "need-generator", "need-kernels", "need-qemu", "need-linux-headers", "need-linux-source"},
				cache("initramfs-lio.cpio", "initramfs-nvmet.cpio", "initramfs-nas.cpio"), []string{"need-opentofu", "need-ansible", "need-tshark", "image", "test-image", "guests", "dist"}),
			work: eachPackage{goTest: goTest{packages: []string{"./..."}, flags: []string{"-p=4"}, timeout: 2 * time.Hour}, except: "ringo/qemu-tests/cases"},
		},
		{
			name: "race", about: "random use under the race detector", needs: []string{"need-gcc", "page", "need-firmware"},
			work: eachPackage{goTest: goTest{
				packages: strings.Fields(o.racePackages), run: o.raceTests, flags: []string{"-race"}, env: []string{"CGO_ENABLED=1"}, timeout: time.Hour,
			}},
		},
		emulated("machines", "single machines in QEMU", "", bochs+"|"+kvm+"|"+nested+"|"+clusters,
			slices.Concat(systems, cache("initramfs-bond.cpio", "initramfs-agent.cpio", "initramfs-usb.cpio", "debian.img", "tpm.iso", "elsewhere", "filesystems"), []string{"drivers", "need-openssh", "planted-image", "dist", "ringoctl", "need-swtpm", "need-opensmtpd", "need-slapd", "need-iso"})...),
		emulated("bochs", "VT-x in Bochs", bochs, "", slices.Concat(systems, []string{"drivers", "ringoctl"})...),
		emulated("kvm", "Ringo under the KVM of an emulated Linux", kvm, "",
			"test-image", "need-qemu", "ringoctl", "build/demo.bundle", "build/demo.img.gz"),
		emulated("nested", "KVM and Ringo inside a VM", nested, "", "test-image", "need-qemu"),
		emulated("clusters", "several nodes: migration, failover, sites, replication, upgrades", clusters, "",
			slices.Concat(cache("initramfs-lio.cpio", "initramfs-nas.cpio", "initramfs-switch.cpio", "tpm.iso", "elsewhere"), []string{"ringoctl", "dist", "released", "need-qemu-iscsi", "need-systems", "need-keepalived", "need-openssh", "need-samba", "need-seaweedfs", "need-nut"})...),
	}}
}

func soak(o options) suite {
	const nodesim, poolsim = "./node/nodesim", "./storage/clusterpool/poolsim"
	soaking := func(pkg, run string, env ...string) goTest {
		return goTest{packages: []string{pkg}, run: run, env: append([]string{"RINGO_SOAK=" + o.soak.String()}, env...)}
	}
	// seeds returns the work that runs total seeds above base. lastVariable
	// names the environment variable that gives the test a batch's last seed.
	seeds := func(pkg, lastVariable string, base, total, firstBatch uint64) work {
		return batches{unit: "seeds", total: total, first: firstBatch, test: func(done, n uint64) goTest {
			return soaking(pkg, "^TestSeeds$", fmt.Sprint("RINGO_FIRST_SEED=", base+done+1), fmt.Sprint(lastVariable, "=", base+done+n))
		}}
	}
	// timed runs a test that takes random seeds for as long as it is told.
	timed := func(test func(d string) goTest) work {
		return batches{unit: seconds, total: uint64(o.soak.Seconds()), test: func(_, n uint64) goTest { return test(fmt.Sprint(n, "s")) }}
	}
	without := func(g goTest, skip string) goTest {
		g.skip = skip
		return g
	}
	sources, machines := []string{"page", "need-firmware"}, []string{"image", "guests"}
	emulators := []string{"need-packages", "need-tgt", "need-kernels", "need-qemu", "test-image"}
	// The seeds of each simulation begin after the seeds that "make test-all"
	// runs.
	parts := []part{{name: "cluster-seeds", about: "SEEDS faulty clusters in simulation", work: seeds("./cluster/sim", "RINGO_SEEDS", 10_000+o.seedOffset, o.seeds, 500)}}
	for _, k := range nodeseeds.Kinds {
		work := seeds(nodesim, "RINGO_NODE_SEEDS", k.SoakBase(o.seedOffset), k.Soak, min(k.All, 10))
		parts = append(parts, part{name: k.Name + "-seeds", about: k.About, needs: sources, work: work})
	}
	return suite{name: "soak", openEnded: true, parts: append(parts, []part{
		{name: "pool-seeds", about: "cluster pools in simulation", work: seeds(poolsim, "RINGO_POOL_SEEDS", 1_000+o.seedOffset, 100_000, 50)},
		{name: "node-faults", about: "the simulation finds known faults", needs: sources, work: eachTest{soaking(nodesim, "^TestKnownFaults"), true}},
		{
			name: "pools", about: "power cuts and rules of cluster pools", wants: []string{"need-tgt"},
			work: eachTest{without(soaking("./storage/clusterpool/...", ""), "^TestSeeds$"), true},
		},
		{name: "guest-seeds", about: "hostile guests for SOAK", needs: sources, work: timed(func(d string) goTest {
			return soaking("./hv/badguest", "^TestSeeds$", "RINGO_SOAK="+d)
		})},
		{name: "guest-faults", about: "their harness finds known faults", needs: sources, work: eachTest{without(soaking("./hv/badguest", ""), "^TestSeeds$"), true}},
		{name: "tcp", about: "TCP's tests with more seeds", work: eachTest{goTest: soaking("./network/tcp", "")}},
		{name: "tcp-fuzz", about: "FuzzConn for SOAK", work: timed(func(d string) goTest {
			return goTest{packages: []string{"./network/tcp"}, run: "^$", flags: []string{"-fuzz=FuzzConn", "-fuzztime=" + d}}
		})},
		{name: "firewall-fuzz", about: "FuzzFrames for SOAK", work: timed(func(d string) goTest {
			return goTest{packages: []string{"./network/firewall"}, run: "^$", flags: []string{"-fuzz=FuzzFrames", "-fuzztime=" + d}}
		})},
		{name: "stress", about: "stress cases in emulators for SOAK", needs: machines, wants: emulators, work: timed(func(d string) goTest {
			return soaking(emulatorTests, "^TestSoak$", "RINGO_SOAK="+d)
		})},
		{
			name: "stops", about: "Debian is stopped STOPS times", needs: slices.Concat([]string{"need-packages"}, machines, cache("debian.img")),
			work: batches{unit: "stops", total: o.stops, first: 1, test: func(_, n uint64) goTest {
				return soaking(emulatorTests, "^TestHardStops$", fmt.Sprint("RINGO_STOPS=", n))
			}},
		},
		{
			name: "boot", about: "boot loaders, and machines of every shape", needs: machines, wants: slices.Concat(emulators, []string{"need-netboot", "dist"}),
			work: eachTest{goTest: soaking(emulatorTests, "^Test(Loader|Machines|StartTime)")},
		},
		{
			name: "upgrade", about: "three nodes from each release", needs: slices.Concat([]string{"need-packages", "need-tgt"}, machines), wants: []string{"released", "release", "ringoctl"},
			work: eachTest{goTest: soaking(emulatorTests, "^TestUpgrade$")},
		},
		{name: "reproduce", about: "two builds of the release are equal", work: makeTarget("reproduce")},
		{
			name: "ceph", about: "a cluster pool on Ceph", needs: []string{"need-ceph"},
			work: eachTest{goTest: soaking("./storage/cephtest", "^TestCeph").within(30 * time.Minute)},
		},
		{
			name: "installer", about: "Debian's graphical installer through the page",
			needs: slices.Concat([]string{"need-packages", "need-typescript", "image", "ringoctl"}, cache("netboot.iso")),
			work: eachTest{goTest: goTest{
				packages: []string{"./frontend/web"}, run: "^TestGraphicalInstaller", env: []string{"RINGO_NETBOOT_ISO={root}/build/cache/netboot.iso"},
			}.within(30 * time.Minute)},
		},
	}...)}
}
