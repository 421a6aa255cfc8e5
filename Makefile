# Ringo's build. "make" alone prints the targets; docs/internals/testing.md says more.
# What is built and fetched goes to build/.

.DEFAULT_GOAL := help
.PHONY: help compiled run run-qemu run-bochs cluster test test-all race bench soak audit reproduce mutate pictures page tpm image release drivers ringoctl tools iso usb stock pxe dist provider test-image path-image planted-image released guests lint install clean
.DELETE_ON_ERROR:
# Goals are made in their order, as in "make clean run". $(AT_ONCE) makes its goals side by side, so that
# downloads, linking and compression leave no core idle.
ifndef SIDE_BY_SIDE
.NOTPARALLEL:
endif
AT_ONCE := --no-print-directory -j3 -o need-go SIDE_BY_SIDE=1
SHELL := bash
.SHELLFLAGS := -o pipefail -c

# Set by scripts/install.sh where the machine's own Go is too old.
export PATH := $(CURDIR)/build/toolchain/bin:$(PATH):/usr/sbin:/sbin
export CGO_ENABLED := 0

# What is given away is pinned: one Go builds it with fixed flags, so a commit gives the same bytes everywhere
# (docs/internals/releases.md). PINNED=1 pins any other goal, and PINNED= builds with this machine's Go.
RELEASE_GO := go1.27.5
ifeq ($(MAKELEVEL),0)
PINNED := $(if $(filter release stock iso usb pxe dist audit,$(MAKECMDGOALS)),1)
endif
export PINNED
ifdef PINNED
export GOTOOLCHAIN := $(RELEASE_GO)
export GOFLAGS := -trimpath -buildvcs=false
export GOAMD64 := v1
export GOFIPS140 := off
export SOURCE_DATE_EPOCH ?= $(shell git log -1 --format=%ct 2>/dev/null || echo 1)
STAMP := -X ringo/internal/release.commit=$(shell git rev-parse HEAD 2>/dev/null)
else
export GOTOOLCHAIN := local
# Without the folder's name in them, compiled packages in Go's cache serve every checkout.
export GOFLAGS := $(shell cd / && go env GOFLAGS 2>/dev/null) -trimpath
endif

LINK := -ldflags "$(strip $(file <cmd/ringo/link.flags) $(STAMP))"
# The compiler inlines the calls that the image makes most while guests read and send.
# A new profile is recorded without the old one, since a call that is inlined cannot be counted.
PROFILE = $(if $(filter --pgo,$(ARGS)),-pgo=off,"-pgo=$$PWD/cmd/ringo/calls.pgo")
DEBUG :=
FLAGS = $(shell sed -n '$(if $(DEBUG),s/-dwarf=false//;) s/^-.*/"&"/p' cmd/ringo/build.flags)
# What "make run" needs beside the image is compiled with the image's flags: they share
# most packages, which are then compiled once.
AS_IMAGE = $(PROFILE) $(FLAGS)
# The compiler takes a quarter less time without garbage collection, and few packages need that much memory.
NO_GC := GOGC=off GOMEMLIMIT=1GiB
BUILD := $(NO_GC) go build
# A compiler with one thread needs less processor time. A few cores are kept busy by one such compiler each.
CORES := $(filter 2 3 4,$(shell nproc))
ONE_THREAD := $(if $(CORES),GOMAXPROCS=1)
ON_EACH_CORE := $(if $(CORES),-p=$(CORES))
GOTEST = $(WITH_TEST_FLAGS) go test -json -vet off
STAGE := scripts/stage.sh
RACE_TESTS := TestStorm$$|TestRandom
RACE_PACKAGES := ./hv ./node ./frontend/console
WITH_TEST_FLAGS := scripts/with-test-flags.sh
EMULATOR := qemu
GUEST := demo
PORT := 8080
PAGE := 8443
OPTIONS :=
ACCEL :=
HARDWARE := basic
SERVER := $(filter server,$(HARDWARE))
FILES :=
DISK := 9a5e31c7-6a5e-4c3f-8d0b-2b1e8f6f7a10
# An empty file system, with the same bytes each time.
EMPTY_DISK = E2FSPROGS_FAKE_TIME=1600000000 mke2fs -q -t ext4 -L data -U $(DISK) -E hash_seed=$(DISK) $(1) 256M
SOAK := 10m
STOPS := 100
SEEDS := 1000000
BUDGET :=
PART :=
LIST :=
FRESH :=
ARGS :=
VULNDB :=

CACHE := build/cache
# A translation that is there is kept up to date.
TRANSLATED := devices/tpm/translated/generated.go
INITRAMFS := $(wildcard $(CACHE)/virtio qemu-tests/initramfs/*.go qemu-tests/initramfs/services qemu-tests/demoinit/*.go qemu-tests/initramfs/commands/go.* cmd/mkdemo/*.go)

help: ## print this
	@awk -F ':.*## ' '/^[a-z-]+:.*## / { printf "make %-8s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)

run: run-$(EMULATOR) ## boot Ringo with a guest on this terminal; GUEST=debian, installer or many; ports of this PC: PAGE=8443 for Ringo, PORT=8080 for the guest; ACCEL=kvm or tcg; HARDWARE=server: RAID and NIC in driver VMs; FILES=1: it can read files in backups; EMULATOR=bochs: VT-x

run-qemu: need-go
	@$(MAKE) $(AT_ONCE) tools image ringoctl need-emulator $(if $(SERVER)$(FILES),drivers) build/$(GUEST).bundle build/$(GUEST).img
	@build/ringoctl try --accel $(or $(ACCEL),auto) --hardware $(HARDWARE) $(if $(FILES),--files) --data build$(if $(SERVER),/server) --disk build/$(GUEST).img --page $(PAGE) --web $(PORT) --options "$(OPTIONS)" build/$(GUEST).bundle || \
		{ echo "If a port of this PC is taken, choose others: make run PORT=8081 PAGE=8444" >&2; exit 1; }

run-bochs: need-bochs image build/alone.bundle
	@echo "Bochs is slow: Ringo comes up in about a minute. To end it: Ctrl-A, then x."
	go run ./qemu-tests/terminal -options "$(OPTIONS)" -bundle build/alone.bundle

cluster: need-go ## boot three nodes and two arrays on this PC: migrate their VM, cut a node's power or storage link, turn an array off
	@$(MAKE) $(AT_ONCE) tools image ringoctl need-emulator $(if $(FILES),drivers) build/demo.bundle build/demo.img.gz
	@build/ringoctl try --accel $(or $(ACCEL),auto) $(if $(FILES),--files) --nodes 3 --data build/cluster

# The sources that git lacks come first, and the tools compile meanwhile. The release image is the longest
# chain, so it begins before lint.
SOURCES := need-tpm tools build/bin/testreport page need-typescript need-firmware need-packages
QUICK_GUESTS := $(CACHE)/initramfs-demo.cpio $(CACHE)/initramfs-test.cpio
SLOWEST := ./node/nodesim ./frontend/server ./cmd/ringoctl ./frontend/web ./storage/clusterpool/poolsim ./testkit/archtest ./testkit/nucleusrules
# A cached result counts only under the same PATH, so this one names the checkout only if that has a toolchain.
TEST_PATH = $(if $(wildcard build/toolchain),$(PATH),$(subst $(CURDIR)/build/toolchain/bin:,,$(PATH)))
# The unit tests take less time if Go collects less often, and lets the kernel take free pages only when it needs them.
LESS_GC := GOGC=400 GODEBUG=madvdontneed=0
# This package has no tests. Unless it is named, go compiles the node once more (docs/internals/testing.md).
WHOLE_NODE := ./frontend/server/servertest
TESTED := release lint ringoctl need-iso need-tgt need-linux-headers test-image $(QUICK_GUESTS)

test: export RINGO_REQUIRE_QEMU := 1
test: export RINGO_QUICK := 1
# A failure should come from the change, and not from a new seed. "make test-all" draws new ones.
test: export RAPID_SEED := 1
test: export RINGO_ACCEL := $(ACCEL)
# Go's test cache skips the unit tests that a change cannot affect (docs/internals/testing.md). The slowest come first,
# so that no core is idle at the end. Emulated machines want both cores, and always run.
test: need-go ## lint, unit tests, and each subsystem once in an emulator; ACCEL=kvm: on this PC's KVM
	@rm -f build/stage-times
	@$(STAGE) "tools and generated sources" $(WITH_TEST_FLAGS) $(MAKE) $(AT_ONCE) $(SOURCES)
	@$(STAGE) "images and linters" $(WITH_TEST_FLAGS) $(MAKE) $(AT_ONCE) $(addprefix -o ,$(SOURCES)) $(TESTED)
	@packages=$$(go list $(SLOWEST) ./... | grep -vxE "ringo/qemu-tests(/cases)?") && \
	{ PATH="$(TEST_PATH)" $(STAGE) "unit tests" env $(LESS_GC) $(GOTEST) -timeout 30m -p 4 $$packages && \
	$(STAGE) "emulated machines" $(GOTEST) -count 1 -timeout 4h $(WHOLE_NODE) ./qemu-tests ./qemu-tests/cases; } | build/bin/testreport
	@echo && cat build/stage-times

# cmd/testrun/suites.go has the parts of both targets, and what each part needs.
TESTRUN = build/bin/testrun -parts "$(PART)" $(if $(LIST),-list) $(if $(FRESH),-fresh) $(if $(BUDGET),-budget $(BUDGET))

test-all: build/bin/testrun ## the same with more seeds, the race run, and every case in emulators; continues the last run; PART="unit race" runs those parts, LIST=1 lists them, FRESH=1 starts afresh
	@$(TESTRUN) -race-tests '$(RACE_TESTS)' -race-packages "$(RACE_PACKAGES)" test-all

race: need-go need-gcc ## what VMs, node and console can do, all at once and at random, under the race detector
	CGO_ENABLED=1 go test -count 1 -v -race -run '$(RACE_TESTS)' $(RACE_PACKAGES)

bench: DEBUG := $(filter --profile --pgo,$(ARGS))
bench: need-packages $(CACHE)/filesystems $(CACHE)/debian.img need-qemu need-generic need-tgt need-restic need-seaweedfs release test-image path-image planted-image drivers guests $(CACHE)/initramfs-stack.cpio $(CACHE)/initramfs-path.cpio $(CACHE)/initramfs-thin.cpio $(CACHE)/initramfs-netfilter.cpio $(CACHE)/initramfs-nvmet.cpio $(CACHE)/initramfs-nas.cpio $(CACHE)/initramfs-nfs-client.cpio $(CACHE)/initramfs-web.cpio $(CACHE)/initramfs-postgres.cpio ## measure applications, exits, boot and memory; EMULATOR=bochs: on VT-x; ARGS=--json or --quick
	go run ./qemu-tests/bench --emulator $(EMULATOR) $(ARGS)
	$(if $(ARGS),,go test -run '^$$' -bench UnpackRelease -benchtime 5x ./cmd/mkimage)
	$(if $(ARGS),,go test -run '^$$' -bench Administrators ./frontend/server)
	$(if $(ARGS),,go test -run '^$$' -bench Scale -benchtime 1x -p 1 ./memory ./memory/zpool ./node/overcommit ./storage/pool ./hv ./node)
	$(if $(ARGS),,go test -count 1 -v -run TestRates ./storage/pool ./storage/localpool)
	$(if $(ARGS),,go test -count 1 -v ./storage/writebench)
	$(if $(ARGS),,go test -run '^$$' -bench BesideRawLUN -benchtime 5s ./storage/clusterpool)
	$(if $(ARGS),,go test -run '^$$' -bench 'BesideRestic|BesideQEMU' -benchtime 5x -p 1 ./control/backup ./storage/diskimage)
	$(if $(ARGS),,go test -run '^$$' -bench NBDBesideQEMU -benchtime 7x ./cmd/ringoctl)
	$(if $(ARGS),,go test -run '^$$' -bench S3Speed -benchtime 3x ./control/backup/repository)
	$(if $(ARGS),,go test -run '^$$' -bench S3Bytes -benchtime 1x ./control/backup/repository)
	$(if $(ARGS),,go test -run '^$$' -bench ScatteredChanges -benchtime 3x ./storage/pool)
	$(if $(ARGS),,go test -count 1 -v -run TestFigure ./node/nodesim)

soak: build/bin/testrun ## SEEDS=1000000 faulty clusters in simulation, the stress tests with new seeds for SOAK=10m, Debian stopped STOPS=100 times, more boot loaders, and machines of every shape; BUDGET=2h limits the time; PART, LIST and FRESH as for test-all
	@$(TESTRUN) -seeds $(SEEDS) -soak $(SOAK) -stops $(STOPS) soak

audit: need-govulncheck page need-firmware need-tpm ## list the known vulnerabilities in what a release links; VULNDB=FOLDER: with that copy of Go's database
	scripts/audit.sh $(VULNDB)

reproduce: ## build the last commit's image, driver pack and stock image in two folders with empty caches, and compare them
	scripts/reproduce.sh

mutate: need-go page ## take each safety check out, and list those that no quick test misses; ARGS="-time 30m -sample 50 fence"
	go run ./cmd/mutate $(ARGS)

pictures: need-packages need-typescript image ringoctl build/demo.bundle build/demo.img.gz # docs/pictures, from an emulated cluster
	RINGO_PICTURES=docs/pictures go test -timeout 20m -count 1 -run TestPictures ./frontend/web

page: need-page need-bundler # what frontend/web embeds and git does not have
	scripts/page.sh build

tpm: need-tpm ## give the images of this checkout a TPM 2.0 for VMs from now on, as release, test and dist do; installs clang

LINK_IMAGE = $(BUILD) $(AS_IMAGE) $(LINK) -o build/ringo.elf ./cmd/ringo

FOR_IMAGE := page need-firmware $(if $(wildcard $(TRANSLATED)),need-tpm) tools

# The images, ringoctl and the linter share most packages. Side by side, two go commands would both compile them.
ifdef SIDE_BY_SIDE
image test-image ringoctl lint: compiled
endif

compiled: $(FOR_IMAGE)
	@echo "compiling the image and ringoctl"
	@$(NO_GC) $(ONE_THREAD) go list -export $(ON_EACH_CORE) $(AS_IMAGE) ./cmd/ringo ./cmd/ringoctl >/dev/null # go build would link them too

image: $(FOR_IMAGE) ## build build/ringo, for development: quick to make and to boot
	@echo "building ./cmd/ringo"
	@$(LINK_IMAGE)
	build/bin/mkimage -o build/ringo build/ringo.elf

# xz takes half a minute, so it runs only when one of these has changed.
RELEASE_FILES := build/ringo.elf build/bin/mkimage build/ringo-release

release: need-xz need-tpm image ## build build/ringo-release, the same image a third smaller: for installations and updates
	@$(if $(PINNED),scripts/release-tools.sh check)
	@$(LINK_IMAGE) # after "make image release" it would lack the TPM
	@sha256sum --check --status build/ringo-release.sha256 2>/dev/null || \
		{ (set -x; build/bin/mkimage -lzma -o build/ringo-release build/ringo.elf) && sha256sum $(RELEASE_FILES) > build/ringo-release.sha256; }

DRIVER_FILES := build/driverinit build/filesinit build/bin/mkdrivers $(CACHE)/drivers/packages build/ringo.drivers

drivers: need-go need-drivers ## build build/ringo.drivers, the driver pack: Linux's drivers for RAID, SAS, Fibre Channel and server NICs, and the reader of files in backups
	go build -buildvcs=false -ldflags "-s -w" -o build/ ./cmd/driverinit ./cmd/filesinit
	go build -buildvcs=false -o build/bin/ ./cmd/mkdrivers
	@sha256sum --check --status build/ringo.drivers.sha256 2>/dev/null || \
		{ (set -x; build/bin/mkdrivers -o build/ringo.drivers) && sha256sum $(DRIVER_FILES) > build/ringo.drivers.sha256; }

ringoctl: need-go ## build build/ringoctl, the command line for this PC
	@echo "building ./cmd/ringoctl"
	@$(BUILD) $(AS_IMAGE) -o build/ringoctl ./cmd/ringoctl

# The image and the demo guest are compiled side by side after this, and both would compile net/http.
tools: need-go
	@echo "building ./cmd/mkimage ./cmd/mkdemo"
	@$(ONE_THREAD) $(BUILD) $(ON_EACH_CORE) $(AS_IMAGE) -o build/bin/ ./cmd/mkimage ./cmd/mkdemo net/http

build/bin/testreport: $(wildcard cmd/testreport/*.go testkit/testreport/*.go) | need-go
	go build -o $@ ./cmd/testreport

build/bin/testrun: $(wildcard cmd/testrun/*.go testkit/testreport/*.go testkit/nodeseeds/*.go) | need-go
	go build -o $@ ./cmd/testrun

iso: need-iso release build/alone.bundle ## build build/ringo.iso, which starts from a CD or a USB stick, with the demonstration
	scripts/iso.sh -u build/ringo.iso build/ringo-release "$(OPTIONS)" build/alone.bundle

usb: iso ## the same; a stick gets it by: dd if=build/ringo.iso of=/dev/sdX bs=1M conv=fsync

stock: need-iso release drivers ## build build/ringo-stock.iso, which has no bundle: a server that boots it waits for ringoctl node adopt
	scripts/iso.sh -u -d build/ringo.drivers build/ringo-stock.iso build/ringo-release "panic=reboot"

pxe: release drivers build/alone.bundle ## make build/pxe, a folder that machines boot from the network (docs/operate/boot.md)
	mkdir -p build/pxe
	cp build/ringo-release build/pxe/ringo
	cp scripts/ringo.ipxe scripts/selftest.ipxe build/ringo.drivers build/ringo.drivers.txt build/pxe
	cp build/alone.bundle build/pxe/ringo.bundle

dist: release stock build/demo.bundle build/alone.bundle build/demo.img.gz ## make a Debian package and archives that need no checkout, in build/dist
	go run ./cmd/mkdist -o build/dist $(if $(VERSION),-version $(VERSION)) $(SYSTEMS)

provider: need-go ## build build/tofu/providers, a filesystem mirror with the provider for OpenTofu on this PC
	go run ./cmd/mkdist -here -provider -o build/tofu

test-image: tools # the nucleus with stress tests in the place of the hypervisor
	@echo "building ./qemu-tests/image"
	@$(BUILD) $(AS_IMAGE) $(LINK) -o build/ringo-test.elf ./qemu-tests/image
	build/bin/mkimage -o build/ringo-test build/ringo-test.elf

planted-image: image # in which each package can be made to panic
	@echo "building ./cmd/ringo with planted panics"
	go run ./cmd/mkplanted -o build/planted ./cmd/ringo
	@$(BUILD) $(AS_IMAGE) $(LINK) -overlay build/planted/overlay.json -o build/ringo-planted.elf ./cmd/ringo
	build/bin/mkimage -o build/ringo-planted build/ringo-planted.elf

path-image: tools # the nucleus with the cluster's data path alone, for the benchmark
	@echo "building ./qemu-tests/pathimage"
	@$(BUILD) $(AS_IMAGE) $(LINK) -o build/ringo-path.elf ./qemu-tests/pathimage
	build/bin/mkimage -o build/ringo-path build/ringo-path.elf

released: need-go need-page # the images and ringoctl of the earlier releases, from which tests upgrade clusters
	scripts/released.sh $(CACHE)

guests: $(QUICK_GUESTS) $(CACHE)/initramfs-test32.cpio ## build what the guests boot

lint: need-go need-staticcheck need-typescript page ## gofmt, go vet and staticcheck; the page's format, linter and types
	@files=$$(find . -path ./build -prune -o -name '*.go' ! -path ./$(TRANSLATED) -exec gofmt -l {} +); [ -z "$$files" ] || { echo "not formatted by gofmt:" $$files; exit 1; }
	scripts/lint.sh . cmd/lint cmd/terraform-provider-ringo
	scripts/page.sh check

install: ## install all that building and testing needs; the other targets install their own part
	@scripts/install.sh

# need-STEP installs that step of scripts/install.sh, if it is missing.
need-%:
	@scripts/install.sh $*

need-staticcheck need-govulncheck need-generator need-oidc need-tpm: need-go

clean: ## remove what was built; kernels and tools stay (rm -r build removes all)
	rm -rf frontend/web/static/app build/ringo build/ringo-release* build/ringo.drivers* build/driverinit build/filesinit build/ringo-test build/ringo-path build/ringo-planted build/planted build/*.elf build/*.bundle build/*.iso build/pxe build/dist build/tofu build/qemu-tests $(CACHE)/initramfs-* $(CACHE)/firmware

$(CACHE)/initramfs-demo.cpio: $(INITRAMFS) | need-kernel tools
	@$(NO_GC) $(ONE_THREAD) GOFLAGS="$$GOFLAGS $(subst ",\",$(AS_IMAGE))" build/bin/mkdemo -o $(CACHE) demo

$(CACHE)/initramfs-test.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/kexecinit/*.go qemu-tests/testinit/*.go qemu-tests/canary/*.go qemu-tests/canary/*.s x86/asm/*.go) | need-kernel tools
	build/bin/mkdemo -o $(CACHE) test kexec bench

$(CACHE)/initramfs-test32.cpio: $(CACHE)/initramfs-test.cpio
	build/bin/mkdemo -o $(CACHE) test32

$(CACHE)/initramfs-lio.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/targetinit/*.go) | need-lio tools
	build/bin/mkdemo -o $(CACHE) lio

$(CACHE)/initramfs-nvmet.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/targetinit/*.go) | need-nvmet tools
	build/bin/mkdemo -o $(CACHE) nvmet

$(CACHE)/initramfs-nas.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/targetinit/*.go) | need-drivers need-nfs tools
	build/bin/mkdemo -o $(CACHE) nas

$(CACHE)/initramfs-nfs-client.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/pathinit/*.go qemu-tests/pathspeed/*.go) | need-drivers tools
	build/bin/mkdemo -o $(CACHE) nfs-client

$(CACHE)/initramfs-bond.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/targetinit/*.go) | need-bond tools
	build/bin/mkdemo -o $(CACHE) bond

$(CACHE)/initramfs-switch.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/targetinit/*.go) | need-bond need-lio tools
	build/bin/mkdemo -o $(CACHE) switch

$(CACHE)/initramfs-agent.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/testinit/*.go) | need-kernel need-agent tools
	build/bin/mkdemo -o $(CACHE) agent

$(CACHE)/initramfs-stack.cpio: $(wildcard qemu-tests/stackinit/*.go qemu-tests/stackspeed/*.go network/*/*.go) | tools
	build/bin/mkdemo -o $(CACHE) stack

$(CACHE)/initramfs-path.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/pathinit/*.go qemu-tests/pathspeed/*.go) | need-initiators tools
	build/bin/mkdemo -o $(CACHE) path

$(CACHE)/initramfs-thin.cpio: $(INITRAMFS) $(wildcard qemu-tests/linuxio/*.go qemu-tests/pathinit/*.go qemu-tests/pathspeed/*.go) | need-drivers need-thin tools
	build/bin/mkdemo -o $(CACHE) thin

$(CACHE)/initramfs-web.cpio $(CACHE)/initramfs-postgres.cpio: $(CACHE)/initramfs-%.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/apps/*.go qemu-tests/apps/guest/*.go) | need-apps tools
	build/bin/mkdemo -o $(CACHE) $*

$(CACHE)/initramfs-usb.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/linuxio/*.go qemu-tests/testinit/*.go) | need-drivers tools
	cp $(CACHE)/drivers/boot/vmlinuz-* $(CACHE)/vmlinuz-usb
	build/bin/mkdemo -o $(CACHE) usb

$(CACHE)/initramfs-netfilter.cpio: $(INITRAMFS) $(wildcard qemu-tests/modules/*.go qemu-tests/pathinit/*.go qemu-tests/pathspeed/*.go) | need-drivers need-packages tools
	build/bin/mkdemo -o $(CACHE) netfilter

build/demo.bundle: demo/ringo.yaml $(CACHE)/initramfs-demo.cpio | ringoctl
	build/ringoctl bundle make -o $@ -keys none -files $(CACHE) demo

build/alone.bundle: demo/alone/ringo.yaml $(CACHE)/initramfs-demo.cpio | ringoctl
	build/ringoctl bundle make -o $@ -keys none -files $(CACHE) demo/alone

# The guests' disks have no prerequisites: what is there is the user's, and stays.
build/demo.img: | need-e2fsprogs
	@mkdir -p build
	$(call EMPTY_DISK,$@)

build/demo.img.gz: | need-e2fsprogs
	@mkdir -p build
	$(call EMPTY_DISK,build/demo.new)
	gzip -9nc build/demo.new > $@
	rm build/demo.new

build/many.bundle: demo/many/ringo.yaml $(CACHE)/initramfs-demo.cpio | ringoctl
	build/ringoctl bundle make -o $@ -keys none -files $(CACHE) demo/many

build/many.img:
	@mkdir -p build
	truncate -s 7G $@

$(CACHE)/debian.img: scripts/debian.sh scripts/debootstrap.sh | need-debian
	scripts/debian.sh $(CACHE)

$(CACHE)/elsewhere: scripts/elsewhere.sh scripts/debootstrap.sh $(wildcard qemu-tests/cases/testdata/elsewhere/*) | need-elsewhere
	scripts/elsewhere.sh $(CACHE)

build/debian.bundle: demo/debian/ringo.yaml $(CACHE)/debian.img | ringoctl
	build/ringoctl bundle make -o $@ -keys none -files $(CACHE) demo/debian

build/debian.img: | $(CACHE)/debian.img
	cp --sparse=always $(CACHE)/debian.img $@

$(CACHE)/installer.iso: scripts/installer.sh demo/installer/init | need-systems
	scripts/installer.sh $(CACHE)

$(CACHE)/tpm.iso: scripts/tpm-guest.sh qemu-tests/cases/testdata/tpm-init | need-systems need-tpm-tools
	scripts/tpm-guest.sh $(CACHE)

$(CACHE)/filesystems: scripts/filesystems.sh qemu-tests/cases/testdata/filesystems-init | need-emulator need-drivers need-fs-tools
	scripts/filesystems.sh $(CACHE)

build/installer.bundle: demo/installer/ringo.yaml $(CACHE)/installer.iso | ringoctl
	build/ringoctl bundle make -o $@ -keys none -files $(CACHE) demo/installer

build/installer.img:
	@mkdir -p build
	truncate -s 512M $@

$(CACHE)/netboot.iso: | need-iso
	scripts/netboot-iso.sh $@
