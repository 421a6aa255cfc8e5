#!/bin/sh
# Makes a Debian system for a VM, once: a disk image whose only partition is the
# root file system, and its kernel and initial RAM disk.
#
# usage: scripts/debian.sh FOLDER
#
# FOLDER gets debian.img, debian-vmlinuz and debian-initrd. The system has what Debian's
# images for clouds have: GRUB's configuration, an SSH server, and cloud-init, which is off unless
# the kernel's command line has cloud-init=enabled. It logs root in on the serial port without a
# password, takes its address by DHCP, and serves /var/www/html by nginx. Needs root or sudo,
# because it unpacks packages with their owners; what it makes belongs to whoever called it.
set -eu

[ $# = 1 ] || { echo "usage: scripts/debian.sh FOLDER" >&2; exit 2; }
SIZE=2G
PACKAGES=systemd-sysv,udev,dbus,kmod,iproute2,iputils-ping,procps,initramfs-tools,linux-image-cloud-amd64,nginx-light,grub-cloud-amd64,cloud-init,python3-cffi-backend,openssh-server,sudo
ROOT=5c1f4a52-7a0e-4c0b-9a41-6f1d0c8e2b37 # the file system's UUID

# shellcheck source=scripts/debootstrap.sh
. "$(dirname "$0")/debootstrap.sh"
bootstrap bookworm $PACKAGES "$out/debian.log"

echo debian >"$tree/etc/hostname"
echo "LABEL=root / ext4 errors=remount-ro 0 1" >"$tree/etc/fstab"
sed -i 's/^root:[^:]*:/root::/' "$tree/etc/shadow"
mkdir -p "$tree/etc/systemd/system/serial-getty@ttyS0.service.d"
cat >"$tree/etc/systemd/system/serial-getty@ttyS0.service.d/autologin.conf" <<END
[Service]
ExecStart=
ExecStart=-/sbin/agetty --autologin root --noclear %I linux
END
cat >"$tree/etc/systemd/network/lan.network" <<END
[Match]
Name=en*
[Network]
DHCP=ipv4
END
touch "$tree/etc/cloud/cloud-init.disabled"
# The SSH server starts only once cloud-init has made its host keys.
rm "$tree"/etc/ssh/ssh_host_*
mkdir -p "$tree/etc/systemd/system/ssh.service.d"
cat >"$tree/etc/systemd/system/ssh.service.d/keys.conf" <<END
[Unit]
ConditionPathExistsGlob=/etc/ssh/ssh_host_*_key
END
echo "<h1>Debian, in a VM of Ringo</h1>" >"$tree/var/www/html/index.html"
chroot "$tree" systemctl enable systemd-networkd nginx serial-getty@ttyS0 >>"$out/debian.log" 2>&1

# update-grub asks grub-probe for the disk that the system is on: here it is on none yet.
mv "$tree/usr/sbin/grub-probe" "$tree/usr/sbin/grub-probe.real"
cat >"$tree/usr/sbin/grub-probe" <<END
#!/bin/sh
case "\$*" in
*fs_uuid*) echo $ROOT ;;
*=device*) echo /dev/vda1 ;;
*partmap*) echo gpt ;;
*=fs*) echo ext2 ;;
esac
END
chmod 755 "$tree/usr/sbin/grub-probe"
mkdir -p "$tree/boot/grub" "$tree/dev/disk/by-uuid"
touch "$tree/dev/disk/by-uuid/$ROOT"
chroot "$tree" grub-editenv /boot/grub/grubenv create
chroot "$tree" update-grub >>"$out/debian.log" 2>&1
rm -r "$tree/dev/disk"
mv "$tree/usr/sbin/grub-probe.real" "$tree/usr/sbin/grub-probe"

cp "$tree"/boot/vmlinuz-* "$out/debian-vmlinuz"
cp "$tree"/boot/initrd.img-* "$out/debian-initrd"
rm -f "$out/debian.img.new"
mke2fs -q -t ext4 -L root -U $ROOT -d "$tree" "$out/debian.img.new" $SIZE
chown "${SUDO_UID:-0}:${SUDO_GID:-0}" "$out"/debian-* "$out"/debian.*
mv "$out/debian.img.new" "$out/debian.img"
say "made $out/debian.img"
