#!/bin/sh
# Installs what building, running and testing Ringo needs, on Debian 12. Each target
# of the Makefile names the steps that it needs.
#
# usage: scripts/install.sh [STEP...]      without a STEP: all but debian, elsewhere, netboot, ceph, openssh, samba, seaweedfs, minio, opentofu, ansible, tshark, restic, thin, apps, tpm-tools and linux-source
#
# Debian packages, by apt-get (needs root or sudo):
#
#   emulator     QEMU
#   xz           compresses the release image
#   e2fsprogs    makes and checks the guests' file systems
#   iso          GRUB and xorriso, for bootable CD images
#   bochs        the emulator with VT-x, which boots from such images
#   gcc          for Go's race detector alone
#   packages     all of these, UEFI firmware, boot loaders, the tools that the storage
#                tests compare with, and the browser that tests the page
#   qemu-iscsi   QEMU's iSCSI initiator, behind the SAS adapters of a test
#   thin         dmsetup and qemu-img, the benchmark's peers for thin volumes
#   debian       what scripts/debian.sh needs to make a Debian for a VM
#   elsewhere    what scripts/elsewhere.sh needs to make guests of other hypervisors
#   nbd          nbdinfo, nbdcopy, qemu-img and jq, the counterparts of ringoctl's NBD server
#   ansible      ansible-core, which reads the inventory in a test
#   tshark       reads a packet capture in a test
#   netboot      dnsmasq without its service, and PXELINUX, for "make soak"
#
# Into this tree, where git ignores it, and Go's module cache:
#
#   go           a Go toolchain as new as go.mod asks, if the machine's is not
#   page         xterm.js and noVNC for the node's page, by npm, into frontend/web/static
#   firmware     OVMF and SeaBIOS for guests, from Debian's packages, into boot/firmware/images
#   tpm          the reference implementation of TPM 2.0, translated to Go by scripts/tpm.sh, into
#                devices/tpm/translated; it installs clang and lld
#   bundler      the bundler and the bundled libraries of the node's page, by npm, into build/typescript,
#                as frontend/web/package-lock.json pins them
#   typescript   "bundler", and the page's type checker, linter and check of accessibility
#   kernel       Debian's kernel for clouds as a guest, into build/cache, with its
#                modules for virtio devices, the host's clock, CDs, UEFI variables, and KVM
#                (the benchmark's peer)
#   lio          that kernel's modules for LIO, Linux's iSCSI target
#   bond         that kernel's bonding driver, bridge and VLANs: the LACP partner and the switch in tests
#   agent        Debian's qemu-guest-agent, unpacked into build/cache, for a guest of the tests
#   keepalived   Debian's keepalived, unpacked into build/cache, for guests of the tests
#   initiators   that kernel's iSCSI and NVMe/TCP initiators, and open-iscsi, unpacked into build/cache:
#                the benchmark's peer for the cluster's data path
#   apps         that kernel's vhost-net, and PostgreSQL, nginx and Redis with their clients, unpacked into
#                build/cache, for the benchmark
#   nvmet        a kernel from the backports of Debian 13, with its NVMe/TCP target, which has
#                reservations since Linux 6.13
#   generic      Debian's kernel for PCs, with the modules by which the benchmark's peer swaps
#   drivers      Debian's kernel for PCs with all its modules, lvm and blkid, and the firmware of server adapters
#                from non-free-firmware, unpacked into build/cache: the parts of the driver pack
#   swtpm        Debian's software TPM, unpacked into build/cache, with which tests compare Ringo's
#   tpm-tools    tpm2-tools and cryptsetup, unpacked into build/cache, for a guest of the tests
#   fs-tools     the tools of file systems and of LVM, unpacked into build/cache, for another
#   kernels      "kernel", "generic", Debian's kernel for 32-bit PCs, Xen, and GRUB
#   systems      boot loaders, small systems and the parts of an installer, for guests with
#                firmware, into build/cache
#   qemu         the QEMU of Debian 13, with its libraries, into build/cache; it is
#                unpacked beside the installed one, for tests that ask for it
#   tgt          an iSCSI target for the tests of storage, into build/cache; it is
#                unpacked, not installed, as Debian would start it on all addresses
#   openssh      OpenSSH's server, unpacked into build/cache: the SFTP server of the tests of backups
#   seaweedfs    their S3 server, into build/cache; Debian lacks it, so micromamba takes it from conda-forge
#   minio        a second one, likewise
#   opentofu     OpenTofu for the tests of the provider, into build/cache, also from conda-forge
#   restic       Debian's restic, unpacked into build/cache: the benchmark's peer for backups
#   nut          the server of Network UPS Tools with its dummy driver, unpacked into build/cache
#   tang         the Tang server and jose, unpacked into build/cache
#   pebble       an ACME server for tests, and its DNS server, unpacked into build/cache
#   opensmtpd    the mail server OpenSMTPD from Debian's backports, unpacked into build/cache
#   nfs          the tools of Linux's NFS server, and NFS-Ganesha, unpacked into build/cache, for an emulated NAS
#   slapd        Debian's LDAP server, unpacked into build/cache
#   samba        Samba with what an Active Directory domain controller needs, unpacked into build/cache
#   oidc         an OpenID provider on ZITADEL's library, into build/bin
#   ceph         Ceph's monitor and OSD, and tgt with RBD, unpacked into build/cache, for "make soak"
#   linux-headers  Linux's headers, with which a test compares Ringo's constants, into build/cache
#   linux-source   the same for the headers of its drivers, which only the source package has
#   staticcheck  the linter cmd/lint, which also has the checks of go vet, into build/bin
#   govulncheck  the scanner of "make audit", into build/bin
#   generator    makes a client of the API for a test, into build/bin
#
# It may be called any number of times, does only what is missing, says what
# it does, and stops at the first thing that fails.
set -eu

cd "$(dirname "$0")/.."
ROOT=$(pwd)

TOOLCHAIN=go1.27.5
GENERATOR=v2.9.0
SEAWEEDFS=4.18
MINIO=2025.01.20.14.49.07
OPENTOFU=1.11.5
WASM2GO=v0.5.0
XTERM="@xterm/xterm@6.0.0 @xterm/addon-fit@0.11.0"
NOVNC=@novnc/novnc@1.7.0
NPM_SUMS="908e66e04af6c8dc6b00dd3b54de088e2e81e5ed866284fd6c2fb3c2d1c7a3f6  xterm-xterm-6.0.0.tgz
26003b4517a132b64e4ff228fd88a5fda3fff5e606c76093f6dcff772e9ecec0  xterm-addon-fit-0.11.0.tgz
32689f18d6abe96bc6530828a6bd0b9ae33bda07c083a6575ed255b5a8f2e903  novnc-novnc-1.7.0.tgz"
GOVULNCHECK=v1.11.0
PEER_MODULES="irqbypass kvm ccp kvm-amd lz4_compress lz4 zsmalloc crct10dif_common crct10dif_generic crc-t10dif
	crc64 crc64_rocksoft_generic crc64-rocksoft t10-pi nvme-core nvme"
INITIATOR_MODULES="crc32c-intel scsi_common scsi_mod sd_mod scsi_transport_iscsi libiscsi libiscsi_tcp iscsi_tcp
	nvme-fabrics nvme-tcp"
VHOST_MODULES="llc stp bridge tun tap vhost_iotlb vhost vhost_net"
FIRMWARE="ovmf=2022.11-6+deb12u2 seabios=1.16.2-1"

say() { echo "install: $*"; }
die() { echo "install: error: $*" >&2; exit 1; }

# as_root runs a command as root, or says why it cannot.
as_root() {
	if [ "$(id -u)" = 0 ]; then
		"$@"
	elif command -v sudo >/dev/null; then
		say "needs root: sudo $*"
		sudo "$@"
	else
		die "this needs root and there is no sudo; run as root: $*"
	fi
}

# update_lists updates apt's package lists, unless it did in the last ten minutes. It fetches no
# translations, which every apt command would read, and leaves those that are there.
update_lists() {
	[ -z "$(find build/apt-updated -mmin -10 2>/dev/null)" ] || return 0
	as_root apt-get update -q -o Acquire::Languages=none -o APT::Get::List-Cleanup=false || return
	mkdir -p build
	touch build/apt-updated
}

is_installed() {
	[ "$(dpkg-query -W -f='${db:Status-Status}' "$1" 2>/dev/null)" = installed ]
}

# install_debian installs those of the packages that are missing.
install_debian() {
	missing=
	for p in "$@"; do
		is_installed "$p" || missing="$missing $p"
	done
	[ -n "$missing" ] || return 0
	say "installing the Debian packages:$missing"
	update_lists
	# shellcheck disable=SC2086 # the list is meant to be split
	as_root env DEBIAN_FRONTEND=noninteractive apt-get install -q -y --no-install-recommends $missing
}

is_debian() { command -v apt-get >/dev/null && command -v dpkg-query >/dev/null; }

# packages_of prints the Debian packages of a step, and fails if there is no such step.
packages_of() {
	case $1 in
	emulator) echo qemu-system-x86 ;;
	e2fsprogs) echo e2fsprogs ;;
	iso) echo grub-pc-bin grub-efi-amd64-bin grub-common xorriso mtools ;;
	bochs) echo "$(packages_of iso) bochs bochs-term bochsbios vgabios" ;;
	gcc) echo gcc libc6-dev ;;
	packages)
		for part in emulator e2fsprogs bochs gcc nbd; do packages_of $part; done
		echo make git cpio ca-certificates ovmf sbsigntool systemd-boot-efi ipxe qemu-utils xz-utils zstd bzip2 acpica-tools fdisk iproute2 nftables busybox chromium fonts-dejavu-core
		;;
	debian) echo debootstrap e2fsprogs ;;
	elsewhere) echo debootstrap e2fsprogs fdisk ovmf qemu-system-x86 qemu-utils ;;
	netboot) echo dnsmasq-base iproute2 pxelinux syslinux-common ;;
	kernels) echo grub-common ;;
	ceph) echo python3 ;;
	thin) echo dmsetup qemu-utils ;;
	nbd) echo libnbd-bin qemu-utils jq ;;
	apps) echo qemu-utils ;;
	qemu-iscsi) echo qemu-block-extra ;;
	initiators) echo iproute2 libkmod2 libssl3 ;;
	agent) echo e2fsprogs libglib2.0-0 libnuma1 libudev1 liburing2 ;;
	keepalived) echo libglib2.0-0 libmnl0 libnftnl11 libnl-genl-3-200 libpcre2-8-0 libsnmp40 libssl3 libsystemd0 ;;
	nvmet | xz | linux-source) echo xz-utils ;;
	drivers) echo kmod xz-utils ;;
	systems) echo "$(packages_of iso) cpio kmod" ;;
	tpm-tools) echo sbsigntool ;;
	fs-tools) echo cpio kmod xz-utils ;;
	nut) echo libnss3 libnss3-tools libwrap0 ;;
	tang) echo libssl3 zlib1g ;;
	ansible) echo ansible-core ;;
	tshark) echo tshark ;;
	openssh) echo libaudit1 libgssapi-krb5-2 libpam0g libselinux1 libssl3 libsystemd0 libwrap0 ;;
	opensmtpd) echo libdb5.3 libevent-2.1-7 libpam0g libssl3 uidmap ;;
	slapd) echo libgnutls30 libltdl7 libsasl2-2 libwrap0 ;;
	samba) echo iproute2 python3 ;;
	nfs) echo e2fsprogs ;;
	swtpm) echo libglib2.0-0 libseccomp2 libssl3 ;;
	*) command -v "$(function_of "$1")" >/dev/null ;;
	esac
}

# function_of prints the name of the function that does a step's work beside its packages. Some steps have none.
function_of() { echo "step_$1" | tr - _; }

# program_of prints a program that shows, on another system than Debian, that a package
# is there. It prints nothing for a package of data.
program_of() {
	case $1 in
	qemu-system-x86) echo qemu-system-x86_64 ;;
	e2fsprogs) echo mke2fs ;;
	xz-utils) echo xz ;;
	ansible-core) echo ansible-inventory ;;
	grub-common) echo grub-mkrescue ;;
	bochs) echo bochs-bin ;;
	dnsmasq-base) echo dnsmasq ;;
	libnbd-bin) echo nbdcopy ;;
	lld) echo wasm-ld ;;
	make | git | cpio | gcc | clang | xorriso | debootstrap | tshark | jq) echo "$1" ;;
	esac
}

# require_packages installs Debian packages, or elsewhere checks for their programs.
require_packages() {
	if is_debian; then
		install_debian "$@"
		return
	fi
	for p in "$@"; do
		program=$(program_of "$p")
		[ -z "$program" ] || command -v "$program" >/dev/null ||
			die "this is not Debian and $program is missing; install it (Debian's package is $p)"
	done
}

# is_newer says whether version $1 is at least version $2.
is_newer() {
	[ "$(printf '%s\n%s\n' "$1" "$2" | sort -V | head -n 1)" = "$2" ]
}

# go_version prints the version of a go command without letting it fetch
# another one; "0" if there is none.
go_version() {
	v=$(GOTOOLCHAIN=local "$1" env GOVERSION 2>/dev/null) || v=
	echo "${v:-go0}" | sed 's/^go//; s/[^0-9.].*//'
}

step_go() {
	want=$(sed -n 's/^go //p' go.mod)
	if [ -x build/toolchain/bin/go ] && is_newer "$(go_version build/toolchain/bin/go)" "$want"; then
		return
	fi
	if is_newer "$(go_version go)" "$want"; then
		return
	fi
	is_newer "${TOOLCHAIN#go}" "$want" ||
		die "go.mod asks for Go $want but this script fetches only $TOOLCHAIN; raise TOOLCHAIN in scripts/install.sh"
	fetch_go
}

# fetch_go gets the toolchain as a module: any older go can do that, through
# the same module proxy as for all other modules.
fetch_go() {
	if ! command -v go >/dev/null; then
		is_debian || die "there is no Go here; install Go $want or later"
		install_debian golang-go ca-certificates
	fi
	arch=$(dpkg --print-architecture 2>/dev/null || echo amd64)
	module=golang.org/toolchain@v0.0.1-$TOOLCHAIN.linux-$arch
	say "the go here is $(go_version go), go.mod asks for $want: fetching $module into the module cache"
	# Not in this tree: an old go cannot read its go.mod.
	tmp=$(mktemp -d)
	json=$(cd "$tmp" && GOTOOLCHAIN=local GOFLAGS= go mod download -json "$module") || {
		echo "$json" >&2
		rmdir "$tmp"
		die "could not fetch $module; is the module proxy in GOPROXY ($(go env GOPROXY)) reachable?"
	}
	rmdir "$tmp"
	dir=$(echo "$json" | sed -n 's/^[[:space:]]*"Dir": "\(.*\)",*$/\1/p')
	[ -x "$dir" ] || die "go mod download gave no folder for $module: $json"
	# Modules hold no executable bits.
	chmod +x "$dir"/bin/* "$dir"/pkg/tool/*/*
	mkdir -p build
	ln -sfn "$dir" build/toolchain
	is_newer "$(go_version build/toolchain/bin/go)" "$want" || die "$dir/bin/go does not run"
	say "Go $(go_version build/toolchain/bin/go) is in build/toolchain/bin; make uses it from there"
}

# apt_apart runs an apt command with lists and packages of its own in build/$1: the
# machine is not told of them.
apt_apart() {
	lists=$ROOT/build/$1
	tool=$2
	shift 2
	mkdir -p "$lists/lists/partial" "$lists/cache/archives/partial"
	"$tool" -o "Dir::State::Lists=$lists/lists" -o "Dir::Cache=$lists/cache" -o Acquire::Languages=none \
		-o Acquire::Retries=5 -o APT::Sandbox::User=root "$@"
}

# apt_for runs an apt command for packages of architecture $1. Those of another one
# than the machine's have lists of their own.
apt_for() {
	arch=$1
	tool=$2
	shift 2
	if [ "$arch" != "$(dpkg --print-architecture)" ]; then
		[ "$tool" != update ] || { tool=apt-get; set -- -q update; }
		apt_apart "apt-$arch" "$tool" -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o "APT::Architectures::=$arch" "$@"
	elif [ "$tool" = update ]; then
		update_lists
	else
		"$tool" "$@"
	fi
}

# package_behind prints the package that a meta-package of an architecture names.
# GRUB's has no other behind it.
package_behind() {
	[ "$1" != grub-coreboot-bin ] || { echo "$1"; return; }
	apt_for "$2" apt-cache depends "$1" 2>/dev/null |
		sed -n 's/.*Depends: \(\(linux-image\|xen-hypervisor\)-[0-9].*\)/\1/p' | head -n 1
}

# fetch_kernel unpacks the kernel that a meta-package names: $1 is the name in
# build/cache, $2 the meta-package, $3 its architecture. It installs nothing.
fetch_kernel() {
	package=$(package_behind "$2" "$3")
	if [ -z "$package" ]; then
		apt_for "$3" update
		package=$(package_behind "$2" "$3")
	fi
	[ -n "$package" ] || die "apt knows no kernel behind $2; is this Debian 12 for amd64?"
	say "fetching the guest kernel $package (it is unpacked, not installed)"
	tmp=$(mktemp -d "$ROOT/build/cache/kernel.XXXXXX")
	if ! (cd "$tmp" && apt_for "$3" apt-get -q -o APT::Sandbox::User=root download "$package"); then
		# A list that is older than the archive names packages that are gone.
		apt_for "$3" update
		(cd "$tmp" && apt_for "$3" apt-get -q -o APT::Sandbox::User=root download "$package") || {
			rm -r "$tmp"
			die "could not download $package"
		}
	fi
	dpkg -x "$tmp"/*.deb "$tmp/unpacked"
	if [ "$1" = xen ]; then
		zcat "$tmp"/unpacked/boot/xen-*.gz >"build/cache/$1.new"
	elif [ "$1" = grub ]; then
		grub-mkimage -d "$tmp/unpacked/usr/lib/grub/i386-coreboot" -O i386-coreboot -p /boot \
			-c qemu-tests/grub.cfg -o "build/cache/$1.new" serial terminal echo halt
	else
		cp "$tmp"/unpacked/boot/vmlinuz-* "build/cache/$1.new"
	fi
	if [ "$1" = vmlinuz-cloud ]; then
		rm -rf build/cache/kvm build/cache/virtio build/cache/lio build/cache/initiators build/cache/bond build/cache/vhost
		mkdir "$tmp/kvm" "$tmp/virtio" "$tmp/lio" "$tmp/initiators" "$tmp/bond" "$tmp/vhost"
		find "$tmp/unpacked" \( -name 'kvm*.ko' -o -name irqbypass.ko -o -name ptp_kvm.ko \
			-o -name cdrom.ko -o -name isofs.ko -o -name efivarfs.ko -o -name watchdog.ko -o -name wdat_wdt.ko \) -exec cp {} "$tmp/kvm" \;
		find "$tmp/unpacked" \( -name 'virtio*.ko' -o -name '*failover.ko' -o -name vsock.ko \
			-o -name 'vmw_vsock_virtio_transport*.ko' -o -name button.ko -o -name evdev.ko \) -exec cp {} "$tmp/virtio" \;
		find "$tmp/unpacked" \( -name configfs.ko -o -name scsi_common.ko -o -name target_core_mod.ko \
			-o -name target_core_file.ko -o -name iscsi_target_mod.ko \) -exec cp {} "$tmp/lio" \;
		find "$tmp/unpacked" \( -name bonding.ko -o -name tls.ko -o -name bridge.ko -o -name stp.ko -o -name llc.ko \
			-o -name 8021q.ko -o -name garp.ko -o -name mrp.ko \) -exec cp {} "$tmp/bond" \;
		for module in $INITIATOR_MODULES; do
			find "$tmp/unpacked" -name "$module.ko" -exec cp {} "$tmp/initiators" \;
		done
		for module in $VHOST_MODULES; do
			find "$tmp/unpacked" -name "$module.ko" -exec cp {} "$tmp/vhost" \;
		done
		mv "$tmp/kvm" "$tmp/virtio" "$tmp/lio" "$tmp/initiators" "$tmp/bond" "$tmp/vhost" build/cache
	fi
	if [ "$1" = vmlinuz-generic ]; then
		rm -rf build/cache/generic
		mkdir "$tmp/generic"
		for module in $PEER_MODULES; do
			find "$tmp/unpacked" -name "$module.ko" -exec cp {} "$tmp/generic" \;
		done
		mv "$tmp/generic" build/cache
	fi
	echo "$1 $package $(dpkg-deb -f "$tmp"/*.deb Version)" >"build/cache/$1.version"
	mv "build/cache/$1.new" "build/cache/$1"
	rm -r "$tmp"
}

# has_kernel says whether build/cache has kernel $1 and what comes with it.
has_kernel() {
	[ -s "build/cache/$1" ] && [ -s "build/cache/$1.version" ] || return 1
	[ "$1" != vmlinuz-generic ] || ! is_debian || [ -s build/cache/generic/nvme.ko ] || return 1
	[ "$1" != vmlinuz-cloud ] || ! is_debian || { [ -s build/cache/kvm/wdat_wdt.ko ] && [ -s build/cache/virtio/button.ko ]; }
}

# require_kernel is fetch_kernel, unless build/cache has that kernel.
require_kernel() {
	! has_kernel "$1" || return 0
	is_debian || die "this is not Debian; put a kernel into build/cache/$1 and its version into build/cache/$1.version"
	mkdir -p build/cache
	fetch_kernel "$@"
}

step_kernel() { require_kernel vmlinuz-cloud linux-image-cloud-amd64 amd64; }

# The modules fit only their own kernel, so both are fetched together.
step_lio() {
	step_kernel
	[ ! -s build/cache/lio/iscsi_target_mod.ko ] || return 0
	is_debian || die "this is not Debian; put the LIO modules of build/cache/vmlinuz-cloud into build/cache/lio"
	fetch_kernel vmlinuz-cloud linux-image-cloud-amd64 amd64
}

step_bond() {
	step_kernel
	[ ! -s build/cache/bond/8021q.ko ] || return 0
	is_debian || die "this is not Debian; put the modules bonding, tls, bridge, stp, llc, 8021q, garp and mrp of build/cache/vmlinuz-cloud into build/cache/bond"
	fetch_kernel vmlinuz-cloud linux-image-cloud-amd64 amd64
}

step_initiators() {
	step_kernel
	[ ! -s build/cache/initiators/nvme-tcp.ko ] || [ ! -s build/cache/open-iscsi/sbin/iscsistart ] || return 0
	is_debian || die "this is not Debian; put the initiators' modules of build/cache/vmlinuz-cloud into build/cache/initiators, and unpack open-iscsi into build/cache/open-iscsi"
	[ -s build/cache/initiators/nvme-tcp.ko ] || fetch_kernel vmlinuz-cloud linux-image-cloud-amd64 amd64
	unpack_debian open-iscsi "open-iscsi libopeniscsiusr"
}

step_apps() {
	step_kernel
	[ ! -s build/cache/vhost/vhost_net.ko ] || [ ! -s build/cache/apps/usr/sbin/nginx ] || return 0
	is_debian || die "this is not Debian; put the modules $VHOST_MODULES of build/cache/vmlinuz-cloud into build/cache/vhost, and unpack the packages of step_apps into build/cache/apps"
	[ -s build/cache/vhost/vhost_net.ko ] || fetch_kernel vmlinuz-cloud linux-image-cloud-amd64 amd64
	wanted="postgresql-15 postgresql-client-15 nginx apache2-utils redis-server redis-tools dash e2fsprogs"
	apt-cache show nginx >/dev/null 2>&1 || update_lists
	# shellcheck disable=SC2086 # a list
	unpack_debian apps "busybox-static $wanted $(apt-get -s --no-install-recommends install $wanted | sed -n 's/^Inst \(lib[^ ]*\) .*/\1/p')"
}

step_generic() { require_kernel vmlinuz-generic linux-image-amd64 amd64; }

step_kernels() {
	step_kernel
	step_generic
	require_kernel vmlinuz-pae linux-image-686-pae i386
	require_kernel xen xen-system-amd64 amd64
	require_kernel grub grub-coreboot-bin amd64
}

# write_sources lists suites of this machine's Debian mirror in build/$1/sources.list.
write_sources() {
	# shellcheck disable=SC2016 # the words are apt's
	mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' 'Codename: bookworm' | head -n 1)
	[ -n "$mirror" ] || { say "apt has no lists of Debian 12; run apt-get update"; return 1; }
	mkdir -p "build/$1"
	list=build/$1/sources.list
	shift
	for suite in "$@"; do
		echo "deb [signed-by=/usr/share/keyrings/debian-archive-keyring.gpg] $mirror $suite ${components:-main}"
	done >"$list"
}

# apt_next runs an apt command with the backports of Debian 13.
apt_next() {
	apt_apart apt-next "$@" -o "Dir::Etc::SourceList=$ROOT/build/apt-next/sources.list" -o Dir::Etc::SourceParts=/dev/null
}

step_nvmet() {
	[ ! -s build/cache/vmlinuz-nvmet ] || return 0
	is_debian || die "this is not Debian; put Linux 6.13 or later into build/cache/vmlinuz-nvmet, and its modules into build/cache/nvmet"
	{ write_sources apt-next trixie-backports && apt_next apt-get -q --error-on=any update; } || die "the backports of Debian 13 cannot be reached"
	image=$(apt_next apt-cache depends linux-image-cloud-amd64 | sed -n 's/.*Depends: \(linux-image-[0-9].*\)/\1/p')
	parts=$(apt_next apt-cache depends "$image" | sed -n 's/.*Depends: \(linux-\(binary\|modules\)-.*\)/\1/p')
	say "fetching $image for its NVMe/TCP target (it is unpacked, not installed)"
	mkdir -p build/cache
	tmp=$(mktemp -d "$ROOT/build/cache/nvmet.XXXXXX")
	# shellcheck disable=SC2086 # a list
	(cd "$tmp" && apt_next apt-get -q download "$image" $parts) || { rm -r "$tmp"; die "could not download $image"; }
	for deb in "$tmp"/*.deb; do
		dpkg -x "$deb" "$tmp/unpacked"
	done
	mkdir "$tmp/nvmet"
	for module in failover net_failover virtio_net configfs loop nvmet nvmet-tcp; do
		xz -dc "$(find "$tmp/unpacked" -name "$module.ko.xz")" >"$tmp/nvmet/$module.ko"
	done
	rm -rf build/cache/nvmet
	mv "$tmp/nvmet" build/cache
	mv "$(find "$tmp/unpacked" -type f -name 'vmlinuz*' | head -n 1)" build/cache/vmlinuz-nvmet
	rm -r "$tmp"
}

# apt_newer is apt-get with Debian 12 and its backports, which come first.
apt_newer() {
	apt_apart apt-backports apt-get -q -o "Dir::Etc::SourceList=$ROOT/build/apt-backports/sources.list" \
		-o Dir::Etc::SourceParts=/dev/null -o APT::Default-Release=bookworm-backports "$@"
}

# apt_trixie is apt-get with Debian 13, on a machine without any package.
apt_trixie() {
	apt_apart apt-trixie apt-get -q -o "Dir::Etc::SourceList=$ROOT/build/apt-trixie/sources.list" \
		-o Dir::Etc::SourceParts=/dev/null -o Dir::State::status=/dev/null "$@"
}

# fetch_qemu unpacks the QEMU of Debian 13 into folder $1, with its firmware, libraries and loader.
fetch_qemu() {
	write_sources apt-trixie trixie || return 1
	apt_trixie --error-on=any update || return 1
	needed=$(apt_trixie -s --no-install-recommends install qemu-system-x86 | sed -n 's/^Inst \([^ ]*\) (.*/\1/p')
	# shellcheck disable=SC2086 # a list
	(cd "$1" && apt_trixie download $needed) || return 1
	for deb in "$1"/*.deb; do
		dpkg -x "$deb" "$1" || return 1
	done
	rm "$1"/*.deb
	cat >"$1/qemu-system-x86_64" <<'END'
#!/bin/sh
# QEMU from this folder, with what is in it.
usr=$(dirname "$0")/usr
for loader in "$usr"/lib/*-linux-gnu*/ld-linux*.so.*; do
	libraries=${loader%/*}
	QEMU_MODULE_DIR=$libraries/qemu exec "$loader" --library-path "$libraries" "$usr/bin/qemu-system-x86_64" \
		-L "$usr/share/qemu" -L "$usr/share/seabios" "$@"
done
END
	chmod +x "$1/qemu-system-x86_64"
	"$1/qemu-system-x86_64" --version
}

# Without it only the tests that ask for it cannot run, and they say so.
step_qemu() {
	case $(build/cache/qemu/qemu-system-x86_64 --version 2>/dev/null) in
	"" | *"version 10.0.2 "*) ;; # an earlier checkout fetched that one; all use the same QEMU
	*) return 0 ;;
	esac
	is_debian || { say "this is not Debian: tests that need a newer QEMU than Debian 12's cannot run"; return 0; }
	say "fetching the QEMU of Debian 13 (it is unpacked, not installed)"
	mkdir -p build/cache
	tmp=$(mktemp -d "$ROOT/build/cache/qemu.XXXXXX")
	if fetch_qemu "$tmp"; then
		rm -rf build/cache/qemu
		mv "$tmp" build/cache/qemu
	else
		rm -r "$tmp"
		say "the newer QEMU could not be fetched: tests that need it cannot run; to try again: scripts/install.sh qemu"
	fi
}

step_tgt() {
	[ ! -s build/cache/tgt/usr/sbin/tgtd ] || return 0
	is_debian || { say "this is not Debian: install tgt yourself, or its tests are skipped"; return 0; }
	unpack_debian tgt "tgt libaio1 libibverbs1 librdmacm1 libnl-3-200 libnl-route-3-200"
}

step_agent() {
	[ ! -s build/cache/agent/usr/sbin/qemu-ga ] || return 0
	is_debian || die "this is not Debian; unpack its package qemu-guest-agent into build/cache/agent"
	unpack_debian agent qemu-guest-agent
}

step_keepalived() {
	[ ! -s build/cache/keepalived/usr/sbin/keepalived ] || return 0
	is_debian || die "this is not Debian; unpack its package keepalived into build/cache/keepalived"
	unpack_debian keepalived keepalived
}

step_openssh() {
	[ ! -s build/cache/openssh/usr/sbin/sshd ] || return 0
	is_debian || die "this is not Debian; unpack its package openssh-server into build/cache/openssh"
	unpack_debian openssh openssh-server
}

step_seaweedfs() {
	[ ! -s build/cache/seaweedfs/bin/weed ] || return 0
	command -v micromamba >/dev/null ||
		die "SeaweedFS comes from conda-forge; install micromamba, or put weed $SEAWEEDFS into build/cache/seaweedfs/bin"
	say "fetching SeaweedFS $SEAWEEDFS from conda-forge"
	rm -rf build/cache/seaweedfs
	micromamba create -q -y -p "$ROOT/build/cache/seaweedfs" --override-channels -c conda-forge "seaweedfs=$SEAWEEDFS"
}

step_minio() {
	[ ! -s build/cache/minio/bin/minio ] || return 0
	command -v micromamba >/dev/null ||
		die "MinIO comes from conda-forge; install micromamba, or put minio into build/cache/minio/bin"
	say "fetching MinIO $MINIO from conda-forge"
	rm -rf build/cache/minio
	micromamba create -q -y -p "$ROOT/build/cache/minio" --override-channels -c conda-forge "minio-server=$MINIO"
}

step_opentofu() {
	[ ! -s build/cache/opentofu/bin/tofu ] || return 0
	command -v micromamba >/dev/null ||
		die "OpenTofu comes from conda-forge; install micromamba, or put tofu $OPENTOFU into build/cache/opentofu/bin"
	say "fetching OpenTofu $OPENTOFU from conda-forge"
	rm -rf build/cache/opentofu
	micromamba create -q -y -p "$ROOT/build/cache/opentofu" --override-channels -c conda-forge "opentofu=$OPENTOFU"
}

step_restic() {
	[ ! -s build/cache/restic/usr/bin/restic ] || return 0
	is_debian || die "this is not Debian; unpack its package restic into build/cache/restic"
	unpack_debian restic restic
}

step_tang() {
	[ ! -s build/cache/tang/usr/libexec/tangd ] || return 0
	is_debian || die "this is not Debian; unpack its packages tang-common and jose into build/cache/tang"
	unpack_debian tang "tang-common jose libjose0 libjansson4 libhttp-parser2.9"
}

step_pebble() {
	[ ! -s build/cache/pebble/usr/bin/pebble ] || return 0
	is_debian || die "this is not Debian; unpack its package pebble into build/cache/pebble"
	unpack_debian pebble pebble
}

step_nut() {
	[ ! -s build/cache/nut/lib/nut/upsd ] || return 0
	is_debian || die "this is not Debian; unpack its package nut-server into build/cache/nut"
	unpack_debian nut "nut-server libupsclient6"
}

# Debian 12's own OpenSMTPD, 6.8, fails every TLS handshake with OpenSSL 3.
step_opensmtpd() {
	[ ! -s build/cache/opensmtpd/usr/sbin/smtpd ] || return 0
	is_debian || die "this is not Debian; unpack OpenSMTPD 7 into build/cache/opensmtpd"
	say "fetching OpenSMTPD from Debian's backports (it is unpacked, not installed)"
	{ write_sources apt-backports bookworm bookworm-backports && apt_newer --error-on=any update; } || die "the backports of Debian 12 cannot be reached"
	mkdir -p build/cache
	tmp=$(mktemp -d "$ROOT/build/cache/opensmtpd.XXXXXX")
	(cd "$tmp" && apt_newer download opensmtpd && dpkg -x ./*.deb unpacked) || { rm -r "$tmp"; die "could not download opensmtpd"; }
	rm -rf build/cache/opensmtpd
	mv "$tmp/unpacked" build/cache/opensmtpd
	rm -r "$tmp"
}

step_nfs() {
	[ ! -s build/cache/nfs/usr/bin/ganesha.nfsd ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_nfs into build/cache/nfs"
	wanted="nfs-kernel-server nfs-ganesha nfs-ganesha-vfs rpcbind libwrap0 liburcu8 libwbclient0"
	apt-cache show nfs-ganesha >/dev/null 2>&1 || update_lists
	# shellcheck disable=SC2086 # a list
	unpack_debian nfs "$wanted $(apt-get -s --no-install-recommends install $wanted | sed -n 's/^Inst \([^ ]*\) .*/\1/p')"
}

# slapd runs only with the library of its own version, and the installed one may be older.
step_slapd() {
	[ ! -d build/cache/slapd/usr/share/doc/libldap-2.5-0 ] || return 0
	is_debian || die "this is not Debian; unpack its packages slapd and libldap-2.5-0 into build/cache/slapd"
	unpack_debian slapd "slapd libldap-2.5-0"
}

step_samba() {
	[ ! -s build/cache/samba/usr/sbin/samba ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_samba into build/cache/samba"
	wanted="samba samba-ad-provision samba-common samba-common-bin samba-dsdb-modules samba-libs samba-vfs-modules python3-samba libldb2"
	apt-cache show samba >/dev/null 2>&1 || update_lists
	# shellcheck disable=SC2086 # a list
	unpack_debian samba "$wanted $(apt-get -s --no-install-recommends install $wanted | sed -n 's/^Inst \([^ ]*\) .*/\1/p')"
}

# The provider is a module of its own, so that its libraries are none of Ringo's.
step_oidc() {
	PATH="$ROOT/build/toolchain/bin:$PATH" go build -C testkit/logintest/provider -o "$ROOT/build/bin/oidc-provider" .
}

step_ceph() {
	[ ! -s build/cache/ceph/usr/bin/ceph-osd ] || return 0
	is_debian || die "this is not Debian; unpack its packages of Ceph and tgt-rbd into build/cache/ceph"
	wanted="ceph-base ceph-common ceph-mon ceph-osd tgt tgt-rbd"
	# shellcheck disable=SC2086 # a list
	lacking=$(apt-get -s --no-install-recommends install $wanted | sed -n 's/^Inst \([^ ]*\) .*/\1/p')
	unpack_debian ceph "$wanted $lacking"
	# tgtd has the folder of its modules compiled in. A relative name of the same length replaces it.
	LC_ALL=C sed -i 's,/usr/lib/tgt/backing-store,usr/lib/tgt//backing-store,g' build/cache/ceph/usr/sbin/tgtd
}

# LINUX is the series with which constants are compared. Debian keeps only its newest revisions.
LINUX=6.12

step_linux_headers() {
	[ ! -d build/cache/linux-headers ] || return 0
	is_debian || { say "this is not Debian: put the source of Linux $LINUX into build/cache/linux-headers, or its test cannot run"; return 0; }
	newest() { apt-cache pkgnames "linux-headers-$LINUX." | grep -- '-common$' | sort -V | tail -n 1; }
	[ -n "$(newest)" ] || update_lists
	unpack_debian linux-package "$(newest)"
	mv build/cache/linux-package/usr/src/linux-headers-* build/cache/linux-headers
	rm -r build/cache/linux-package
}

step_linux_source() {
	[ ! -d build/cache/linux-source ] || return 0
	is_debian || die "this is not Debian; put the source of Linux $LINUX into build/cache/linux-source"
	unpack_debian linux-package "linux-source-$LINUX"
	(cd build/cache/linux-package && tar -xJf "usr/src/linux-source-$LINUX.tar.xz" --wildcards --exclude '*/drivers/gpu' '*.h')
	mv "build/cache/linux-package/linux-source-$LINUX" build/cache/linux-source
	rm -r build/cache/linux-package
}

# The firmware is that of the release whose kernel is $LINUX; Debian 12 has none for newer cards.
FIRMWARE_SUITE=trixie
ADAPTER_FIRMWARE="firmware-bnx2 firmware-bnx2x firmware-qlogic firmware-intel-misc firmware-misc-nonfree firmware-netxen firmware-myricom firmware-realtek"

# lvm and blkid, with the libraries that they link. cmd/mkdrivers names one that is missing.
FILE_TOOLS="lvm2 util-linux libc6 libaio1 libblkid1 libbsd0 libcap2 libdevmapper1.02.1 libdevmapper-event1.02.1 libedit2 libgcrypt20
	libgpg-error0 liblz4-1 liblzma5 libmd0 libpcre2-8-0 libselinux1 libsystemd0 libtinfo6 libudev1 libzstd1"

# apt_firmware is apt-get with Debian's archive of firmware.
apt_firmware() {
	apt_apart apt-firmware apt-get -q -o "Dir::Etc::SourceList=$ROOT/build/apt-firmware/sources.list" -o Dir::Etc::SourceParts=/dev/null "$@"
}

# The file "packages" lists each package with its version, and its source package with its version.
# The file "recipe" says what was asked for, so that a folder of an earlier version is replaced.
step_drivers() {
	recipe="$LINUX $FIRMWARE_SUITE $ADAPTER_FIRMWARE $FILE_TOOLS"
	[ "$(cat build/cache/drivers/recipe 2>/dev/null)" != "$recipe" ] || return 0
	is_debian || die "this is not Debian; unpack linux-image-$LINUX-amd64's kernel, $ADAPTER_FIRMWARE and $FILE_TOOLS into build/cache/drivers, as step_drivers does"
	update_lists
	(components=non-free-firmware write_sources apt-firmware $FIRMWARE_SUITE) && apt_firmware --error-on=any update || die "Debian's non-free-firmware cannot be reached"
	unpack_debian drivers.new "$(package_behind "linux-image-$LINUX-amd64" amd64)"
	say "fetching $ADAPTER_FIRMWARE (they are unpacked, not installed)"
	(
		cd build/cache/drivers.new
		# shellcheck disable=SC2086 # a list
		apt_firmware download $ADAPTER_FIRMWARE || die "could not download $ADAPTER_FIRMWARE"
		# shellcheck disable=SC2046,SC2086 # a list
		apt-get -q -o APT::Sandbox::User=root download $(printf '%s:amd64 ' $FILE_TOOLS) || die "could not download $FILE_TOOLS"
		release=$(ls lib/modules)
		PATH=$PATH:/usr/sbin:/sbin depmod -b . "$release"
		apt-cache show --no-all-versions "linux-image-$release" |
			awk '/^Version:/ { print "linux-image-'"$release"'", $2, "linux-'$LINUX'", $2 }' >packages
		for deb in *.deb; do
			dpkg -x "$deb" .
			dpkg-deb -W --showformat '${Package} ${Version} ${source:Package} ${source:Version}\n' "$deb" >>packages
			rm "$deb"
		done
		mv usr/lib/firmware lib/
		echo "$recipe" >recipe
	)
	rm -rf build/cache/drivers.old
	[ ! -d build/cache/drivers ] || mv build/cache/drivers build/cache/drivers.old
	mv build/cache/drivers.new build/cache/drivers
	rm -rf build/cache/drivers.old
}

# unpack_debian unpacks the packages $2 into build/cache/$1.
unpack_debian() {
	packages=$(echo "$2" | xargs -n 1 | sort -u | xargs)
	say "fetching $packages (they are unpacked, not installed)"
	mkdir -p build/cache
	tmp=$(mktemp -d "$ROOT/build/cache/$1.XXXXXX")
	# shellcheck disable=SC2086 # a list
	if ! (cd "$tmp" && apt-get -q -o APT::Sandbox::User=root download $packages); then
		update_lists
		(cd "$tmp" && apt-get -q -o APT::Sandbox::User=root download $packages) || {
			rm -r "$tmp"
			die "could not download $packages"
		}
	fi
	for deb in "$tmp"/*.deb; do
		dpkg -x "$deb" "$tmp/unpacked"
	done
	rm -rf "build/cache/$1"
	mv "$tmp/unpacked" "build/cache/$1"
	rm -r "$tmp"
}

# The image embeds the firmware, so it must be the very files of SHA256SUMS. On another system than
# Debian 12, put the two packages into build/cache/debs.
step_firmware() {
	to=boot/firmware/images
	! cmp -s $to/SHA256SUMS $to/fetched || return 0
	tmp=$(mktemp -d)
	if ! cp build/cache/debs/ovmf_*.deb build/cache/debs/seabios_*.deb "$tmp" 2>/dev/null; then
		is_debian || die "this is not Debian; put its packages $FIRMWARE into build/cache/debs"
		say "fetching $FIRMWARE (they are unpacked, not installed)"
		# shellcheck disable=SC2086 # a list
		fetch() { (cd "$tmp" && apt-get -q -o APT::Sandbox::User=root download $FIRMWARE); }
		fetch 2>/dev/null || { update_lists && fetch; } ||
			die "could not download $FIRMWARE; Debian's snapshot archive keeps old versions: put them into build/cache/debs"
	fi
	for deb in "$tmp"/*.deb; do
		if command -v dpkg-deb >/dev/null; then dpkg-deb -x "$deb" "$tmp"; else ar p "$deb" data.tar.xz | tar -xJ -C "$tmp"; fi
	done
	share=$tmp/usr/share
	for file in $(cut -d ' ' -f 3 $to/SHA256SUMS); do
		find "$share/OVMF" "$share/seabios" -name "$file" -exec cp {} "$tmp" \;
		gzip -9n <"$tmp/$file" >"$to/$file.gz"
	done
	(cd "$tmp" && sha256sum --quiet -c "$ROOT/$to/SHA256SUMS") || { rm $to/*.gz; die "the firmware is not that of $to/SHA256SUMS"; }
	for package in $FIRMWARE; do
		echo "==== Debian's package $package, unmodified; its source: apt-get source $package"
		cat "$share/doc/${package%=*}/copyright"
	done | cat - /usr/share/common-licenses/LGPL-3 /usr/share/common-licenses/GPL-3 | gzip -9n >$to/LICENCES.gz
	cp $to/SHA256SUMS $to/fetched
	rm -r "$tmp"
}

step_systems() {
	[ ! -d build/cache/systems ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_systems into build/cache/systems"
	mkdir -p build/cache
	tmp=$(mktemp -d "$ROOT/build/cache/systems.XXXXXX")
	fetch() {
		# shellcheck disable=SC2046 # it may be none yet
		(cd "$tmp" && apt-get -q -o APT::Sandbox::User=root download $(package_behind linux-image-amd64 amd64) \
			shim-signed grub-efi-amd64-signed memtest86+ ipxe isolinux syslinux-common gnumach-image-1.8-486 \
			busybox-static grub2-common efibootmgr libpopt0 dosfstools fdisk libfdisk1 libreadline8 xfsprogs libinih1 liburcu8)
	}
	say "fetching systems for guests (they are unpacked, not installed)"
	fetch || { update_lists && fetch; } || { rm -r "$tmp"; die "could not download the systems for guests"; }
	for deb in "$tmp"/*.deb; do
		dpkg -x "$deb" "$tmp/unpacked"
	done
	mv "$tmp/unpacked" build/cache/systems
	rm -r "$tmp"
}

step_tpm() {
	! scripts/tpm.sh current || return 0
	require_packages clang lld
	install_tool github.com/ncruces/wasm2go "$WASM2GO"
	say "translating the reference implementation of TPM 2.0"
	PATH="$ROOT/build/toolchain/bin:$PATH" scripts/tpm.sh build
}

step_swtpm() {
	[ ! -s build/cache/swtpm/usr/bin/swtpm ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_swtpm into build/cache/swtpm"
	unpack_debian swtpm "swtpm swtpm-libs libtpms0"
}

step_tpm_tools() {
	[ ! -s build/cache/tpm-tools/usr/bin/tpm2 ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_tpm_tools into build/cache/tpm-tools"
	unpack_debian tpm-tools "$(with_missing tpm2-tools libtss2-tcti-device0 cryptsetup-bin)"
}

step_fs_tools() {
	[ ! -s build/cache/fs-tools/sbin/mkfs.xfs ] || return 0
	is_debian || die "this is not Debian; unpack the packages of step_fs_tools into build/cache/fs-tools"
	unpack_debian fs-tools "$(with_missing busybox fdisk e2fsprogs xfsprogs btrfs-progs ntfs-3g attr dosfstools lvm2 cryptsetup-bin)"
}

# with_missing prints some packages, and what they need that is not installed.
with_missing() {
	echo "$@" "$(apt-get -s --no-install-recommends install "$@" | sed -n 's/^Inst \([^ ]*\) .*/\1/p')"
}

# The linter runs for minutes, so all its packages are compiled with inlining, whatever GOFLAGS says.
# Every caller must get the same program, because another one would not use the results in the linter's cache.
step_staticcheck() {
	PATH="$ROOT/build/toolchain/bin:$PATH" scripts/with-test-flags.sh \
		go build -C cmd/lint -buildvcs=false -gcflags=all=-dwarf=false -gcflags=runtime= -o "$ROOT/build/bin/lint" .
}

step_govulncheck() { install_tool golang.org/x/vuln/cmd/govulncheck "$GOVULNCHECK"; }

step_generator() { install_tool github.com/oapi-codegen/oapi-codegen/v2/cmd/oapi-codegen "$GENERATOR"; }

# install_tool PACKAGE VERSION builds a program in Go.
install_tool() {
	name=${1##*/}
	if [ -x "build/bin/$name" ] && [ "$(cat "build/bin/$name.version" 2>/dev/null)" = "$2" ]; then
		return
	fi
	say "building $name $2 into build/bin"
	mkdir -p build/bin
	PATH="$ROOT/build/toolchain/bin:$PATH" GOBIN="$ROOT/build/bin" go install "$1@$2"
	echo "$2" >"build/bin/$name.version"
}

require_npm() {
	want=$(sed -n 's/^ *"node": ">=\(.*\)"$/\1/p' frontend/web/package.json)
	command -v node >/dev/null && command -v npm >/dev/null || die "there is no Node.js with npm here; install Node.js $want or later"
	have=$(node --version)
	is_newer "${have#v}" "$want" || die "the Node.js here is $have; install Node.js $want or later"
}

# npm_install runs the npm command $@ in build/typescript.
npm_install() {
	(cd build/typescript && npm "$@" --include=optional --ignore-scripts --no-audit --no-fund --loglevel=error) ||
		die "npm could not fetch the page's packages; is its registry reachable?"
}

step_bundler() {
	to=build/typescript
	require_npm
	ln -sfn ../../$to/node_modules frontend/web/node_modules
	if cmp -s frontend/web/package-lock.json $to/bundler.json; then
		return
	fi
	say "fetching the page's bundler and libraries by npm into $to"
	rm -rf $to
	mkdir -p $to
	cp frontend/web/package.json frontend/web/package-lock.json $to
	npm_install ci --omit=dev
	cp frontend/web/package-lock.json $to/bundler.json
}

step_typescript() {
	step_bundler
	to=build/typescript
	if [ -x build/bin/tsc ] && cmp -s frontend/web/package-lock.json $to/installed.json; then
		return
	fi
	say "fetching TypeScript by npm into $to"
	# "npm ci" would first remove the bundler, which may be running.
	npm_install install --include=dev --no-save
	# The package "typescript" is the older compiler, which openapi-typescript needs as a library.
	mkdir -p build/bin
	ln -sf ../typescript/node_modules/typescript-native/bin/tsc build/bin/tsc
	# npm goes on without the compiler's binary if it cannot fetch that.
	build/bin/tsc --version || die "the TypeScript compiler does not run on this machine"
	cp frontend/web/package-lock.json $to/installed.json
}

# The page's libraries go into the image compressed, as browsers take them.
step_page() {
	fetch_xterm
	fetch_novnc
}

# fetch_npm puts the archives of the packages $1 into a new folder $tmp, and checks them against NPM_SUMS.
fetch_npm() {
	require_npm
	say "fetching $1 by npm"
	tmp=$(mktemp -d)
	# shellcheck disable=SC2086 # a list
	(cd "$tmp" && npm pack --silent $1 >/dev/null) || { rm -r "$tmp"; die "npm could not fetch $1; is its registry reachable?"; }
	unknown=$(cd "$tmp" && sha256sum -- *.tgz | grep -vxF "$NPM_SUMS") || return 0
	rm -r "$tmp"
	die "npm has fetched an archive that is not in NPM_SUMS: $unknown"
}

# noVNC's sources stay as they are, which its licence asks to make available.
fetch_novnc() {
	to=frontend/web/static/novnc
	if [ -s $to/core/rfb.js.gz ] && [ "$(cat $to/VERSION 2>/dev/null)" = "$NOVNC" ]; then
		return
	fi
	fetch_npm "$NOVNC"
	tar -xzf "$tmp"/*.tgz -C "$tmp"
	rm -rf $to
	mkdir -p $to/vendor/pako
	cp -r "$tmp/package/core" $to
	cp -r "$tmp/package/vendor/pako/lib" $to/vendor/pako
	find $to -name '*.js' -exec gzip -9n {} +
	(cd "$tmp/package" && cat LICENSE.txt AUTHORS docs/LICENSE.MPL-2.0 vendor/pako/LICENSE && sed '/\*\/$/q' core/crypto/des.js) >$to/LICENSE
	echo "$NOVNC" >$to/VERSION
	rm -r "$tmp"
}

fetch_xterm() {
	to=frontend/web/static/xterm
	if [ -s $to/xterm.mjs.gz ] && [ "$(cat $to/VERSION 2>/dev/null)" = "$XTERM" ]; then
		return
	fi
	fetch_npm "$XTERM"
	for archive in "$tmp"/*.tgz; do
		tar -xzf "$archive" -C "$tmp"
	done
	rm -rf $to
	mkdir -p $to
	sed '/sourceMappingURL/d' "$tmp/package/lib/xterm.mjs" | gzip -9n >$to/xterm.mjs.gz
	sed '/sourceMappingURL/d' "$tmp/package/lib/addon-fit.mjs" >$to/addon-fit.mjs
	cp "$tmp/package/css/xterm.css" "$tmp/package/LICENSE" $to
	echo "$XTERM" >$to/VERSION
	rm -r "$tmp"
}

# One at a time: apt-get fails while another holds its lock, and steps share folders.
if command -v flock >/dev/null; then
	mkdir -p build
	exec 9>build/install.lock
	flock 9
fi

[ $# -gt 0 ] || set -- packages go kernels lio bond agent keepalived initiators nvmet drivers qemu tgt staticcheck generator page firmware tpm swtpm typescript linux-headers
packages=
for step in "$@"; do
	packages="$packages $(packages_of "$step")" || die "there is no step $step; the head of scripts/install.sh lists them"
done
# shellcheck disable=SC2086 # the list is meant to be split
require_packages $packages
for step in "$@"; do
	function=$(function_of "$step")
	! command -v "$function" >/dev/null || "$function"
done
