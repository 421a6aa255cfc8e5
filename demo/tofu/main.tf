# A second guest beside that of "make run". See docs/operate/automation.md.
terraform {
  required_providers {
    ringo = { source = "ringo.invalid/ringo/ringo" }
  }
}

provider "ringo" {
  config           = "../../build/keys"
  shutdown_timeout = 20
}

resource "ringo_network" "private" {
  name = "private"
}

resource "ringo_volume" "data" {
  name = "main/second-data"
  size = "64M"
}

resource "ringo_vm" "second" {
  name    = "second"
  memory  = "256M"
  kernel  = "vmlinuz-cloud" # files of the demonstration's bundle
  initrd  = "initramfs-demo.cpio"
  cmdline = "console=ttyS0 quiet"
  tags    = ["example"]

  disks = {
    1 = { volume = ringo_volume.data.name }
  }
  nics = {
    1 = { network = "lan" }
    2 = { network = ringo_network.private.name }
  }
}

resource "ringo_user" "watcher" {
  name = "watcher"
  role = "view"
  tags = ["example"]
}

output "uuid" {
  value = ringo_vm.second.uuid
}
