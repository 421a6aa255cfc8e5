// Code generated from the rows of api/bundle by "go test ./api/schematest -update". DO NOT EDIT.

// ranges has the lowest and the highest value of each number.
export const ranges = {
	"memory-buffer": [0, 1000],
	"memory-weight": [1, 10000],
	"vcpus": [1, 64],
	"vcpus-max": [1, 64],
	"cores-per-socket": [1, 64],
	"cpu-weight": [1, 10000],
	"cpu-cap": [1, 6400],
	"cpu-reservation": [1, 6400],
	"start-order": [0, 1048576],
	"disks.slot": [1, 16],
	"disks.iops": [1, 10000000],
	"nics.slot": [17, 24],
	"nics.vlan": [1, 4094],
	"nics.connections": [256, 1048576],
	"cloud-init-slot": [1, 16],
	"snapshot-keep": [1, 100],
} as const

// steps has the keys that are sizes. A size is a multiple of its step, in bytes.
export const steps = {
	"memory": 2097152,
	"memory-min": 2097152,
	"memory-max": 2097152,
	"console.scrollback": 1,
	"disks.ram": 4096,
	"disks.size": 512,
	"disks.rate": 1,
	"nics.rate": 1,
} as const

// choices has the values of the keys that take one of a few words.
export const choices = {
	"machine": ["ringo-1", "ringo-2", "ringo-3", "ringo-4", "ringo-5"],
	"os": ["linux", "windows"],
	"memory-hot-add": ["auto", "manual"],
	"firmware": ["uefi", "bios"],
	"boot-protocol": ["auto", "linux", "pvh", "multiboot"],
	"keyboard": ["da", "de", "de-ch", "en-gb", "en-us", "es", "fi", "fr", "it", "no", "pt", "sv"],
	"on-crash": ["stop", "restart", "keep"],
	"watchdog": ["reset", "poweroff", "nmi", "log"],
	"on-poweroff": ["stop", "restart"],
	"console.device": ["serial", "virtio"],
	"clock": ["utc", "local"],
	"clock-pause": ["catch-up", "stand-still"],
	"disks.sector": ["512", "4096"],
	"disks.bus": ["virtio", "sata", "nvme", "virtio-scsi", "pvscsi"],
	"disks.format": ["auto", "raw", "qcow2"],
	"disks.on-error": ["report", "hold"],
	"cdrom-bus": ["sata", "virtio-scsi"],
	"nics.model": ["virtio", "e1000e", "vmxnet3"],
	"pci.reset": ["auto", "none"],
	"cpuid.baseline": ["host", "x86-64-v2", "x86-64-v3"],
} as const

// defaults has the fixed defaults other than false, as ringo.yaml spells them.
export const defaults = {
	"os": "linux",
	"memory-hot-add": "auto",
	"memory-buffer": "20",
	"memory-weight": "100",
	"vcpus": "1",
	"cpu-weight": "100",
	"boot-protocol": "auto",
	"autostart": "true",
	"start-order": "100",
	"start-delay": "0s",
	"shutdown-timeout": "1m",
	"keyboard": "en-us",
	"on-crash": "stop",
	"on-poweroff": "stop",
	"console.scrollback": "256K",
	"console.device": "serial",
	"clock": "utc",
	"clock-offset": "0s",
	"clock-pause": "catch-up",
	"disks.sector": "512",
	"disks.bus": "virtio",
	"disks.format": "auto",
	"disks.snapshot": "true",
	"disks.burst": "100ms",
	"cdrom-bus": "sata",
	"nics.model": "virtio",
	"nics.connections": "16384",
	"pci.reset": "auto",
} as const
