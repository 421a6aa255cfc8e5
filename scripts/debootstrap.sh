# What the scripts that make a Debian system share. They source this file with their own arguments, of which the first is
# their output folder. It runs them again as root, and gives them an empty folder $tree.

say() { echo "$(basename "$0" .sh): $*"; }
die() { say "error: $*" >&2; exit 1; }

out=$1
if [ "$(id -u)" != 0 ]; then
	command -v sudo >/dev/null || die "this needs root and there is no sudo; run as root: $0 $out"
	say "needs root: sudo $0 $out"
	exec sudo "$0" "$@"
fi
PATH=$PATH:/usr/sbin:/sbin
# debootstrap mounts /proc in the tree, where a search through all files can keep it busy. In
# a mount namespace of its own nobody finds it.
if [ -z "${OWN_MOUNTS:-}" ] && unshare --mount true 2>/dev/null; then
	OWN_MOUNTS=1 exec unshare --mount "$0" "$@"
fi
for tool in debootstrap mke2fs; do
	command -v $tool >/dev/null || die "$tool is missing; run: scripts/install.sh debian"
done
# shellcheck disable=SC2016 # the words are apt's
mirror=$(apt-get indextargets --format '$(REPO_URI)' 'Created-By: Packages' | head -n 1)
[ -n "$mirror" ] || die "apt knows no package source"

mkdir -p "$out"
tree=$(mktemp -d "$out/debian.XXXXXX")
trap 'rm -rf --one-file-system "$tree"' EXIT

# bootstrap SUITE PACKAGES LOG fills the tree.
bootstrap() {
	say "unpacking packages; this takes some minutes, once"
	debootstrap --variant=minbase --include="$2" "$1" "$tree" "$mirror" >"$3" 2>&1 ||
		die "debootstrap failed; the end of $3 says why: $(tail -n 2 "$3")"
	for folder in proc sys; do # it leaves what is busy
		! mountpoint -q "$tree/$folder" || umount --recursive --lazy "$tree/$folder"
	done
	rm -rf "$tree"/var/cache/apt/archives/*.deb "$tree"/var/lib/apt/lists/*

	# An emulated machine can take longer than a real one to find its devices.
	mkdir -p "$tree/etc/systemd/system.conf.d"
	printf '%s\n' '[Manager]' DefaultDeviceTimeoutSec=15min DefaultTimeoutStartSec=15min >"$tree/etc/systemd/system.conf.d/patience.conf"
}
