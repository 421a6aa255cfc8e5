// The dialogs of a VM's memory, processors, boot, cloud-init and options.

import {any, api, type Schema} from "../api"
import {exactSize} from "../format"
import * as offers from "../offers"
import {latest} from "../state"
import {resources} from "../storage/resources"
import {dialog} from "../ui/dialog"
import {Hint} from "../ui/parts"
import {BootOrder} from "./bootorder"
import {editKeys} from "./edit"
import {asFolder} from "./folders"
import {keyboards} from "./keyboards"
import {choices, defaults, ranges, steps} from "./schema"
import {hasScreen} from "./screen"

type VM = Schema["VM"]
type Definition = Schema["Definition"]

export const memoryStep = steps.memory
export const memoryRange = (d: Definition): [number, number] => [
	d["memory-min"] ?? d.memory,
	d["memory-max"] ?? d.memory,
]
export const isDynamic = (d: Definition): boolean =>
	memoryRange(d)[0] < (d["memory-hot-add"] === "manual" ? d.memory : memoryRange(d)[1])

const isBeforeRingo4 = (d: Definition): boolean => /^ringo-[123]$/.test(d.machine ?? "")

export const systems = [
	["linux", "Linux or other"],
	["windows", "Windows"],
] as const
export const firmwares = [
	["uefi", "UEFI"],
	["bios", "BIOS"],
	["", "None: the node loads the kernel"],
] as const

export function editMemory(vm: VM) {
	const d = latest(vm)
	return editKeys(vm, {
		title: `Memory of ${vm.name}`,
		values: {
			memory: d.memory,
			dynamic: isDynamic(d),
			"memory-min": d["memory-min"] ?? 0,
			"memory-max": isDynamic(d) ? (d["memory-max"] ?? 0) : 0,
			limit: isDynamic(d) ? 0 : (d["memory-max"] ?? 0),
			"memory-buffer": String(d["memory-buffer"] ?? ""),
			"memory-weight": String(d["memory-weight"] ?? ""),
			"memory-group": d["memory-group"] ?? "",
		},
		body: f => (
			<>
				{f.size("memory", "Memory", memoryStep, {required: true})}
				{f.check("dynamic", "Dynamic memory")}
				{!f.values.dynamic &&
					f.size("limit", "Hot-add limit", memoryStep, {
						placeholder: "none",
						help: "Up to this, more memory applies while the VM runs.",
					})}
				{f.values.dynamic && (
					<>
						{f.size("memory-min", "Minimum", memoryStep, {
							required: !f.values["memory-max"],
							help: "Reserved in RAM. The rest needs the node's swap.",
						})}
						{f.size("memory-max", "Maximum", memoryStep, {
							placeholder: "as memory",
							help: "Memory is hot-added up to this.",
						})}
						{f.number("memory-buffer", "Buffer", ...ranges["memory-buffer"], {
							placeholder: defaults["memory-buffer"],
							help: "Headroom above the guest's demand, in percent.",
						})}
						{f.number("memory-weight", "Weight", ...ranges["memory-weight"], {
							placeholder: defaults["memory-weight"],
							help: "Its share against other VMs when RAM is short.",
						})}
						{f.text("memory-group", "Group", {
							offer: offers.memoryGroups,
							help: "VMs of a group trust each other: their equal pages are stored once.",
						})}
					</>
				)}
			</>
		),
		stored: ({dynamic, memory, limit, ...limits}) =>
			dynamic
				? {memory, ...limits, "memory-hot-add": ""}
				: {
						memory,
						...Object.fromEntries(Object.entries(limits).map(([k, v]) => [k, typeof v === "number" ? 0 : ""])),
						"memory-max": limit,
						"memory-hot-add": limit ? "manual" : "",
					},
	})
}

export const resizeMemory = ({name, definition, load}: VM) =>
	dialog({
		title: `Resize the memory of ${name}`,
		yes: "Resize",
		values: {size: load.dynamic?.size ?? definition.memory},
		body: f =>
			f.size("size", "Memory", memoryStep, {
				required: true,
				help: "The running guest is resized. Its definition does not change.",
			}),
		submit: body => api("PUT /v1/vms/{name}/memory", {name, body, version: any}),
	})

// socketsText describes the sockets of so many vCPUs. cores is 0 if all are in one.
export function socketsText(vcpus: number, cores: number): string {
	const each = Math.min(cores || vcpus, vcpus) || 1,
		sockets = Math.ceil(vcpus / each) || 1
	return `${sockets} ${sockets === 1 ? "socket" : "sockets"} of ${each} ${each === 1 ? "core" : "cores"}`
}

export function editProcessors(vm: VM) {
	const d = latest(vm),
		old = isBeforeRingo4(d)
	return editKeys(vm, {
		title: `Processors of ${vm.name}`,
		values: {
			vcpus: String(d.vcpus ?? defaults.vcpus),
			"vcpus-max": String(d["vcpus-max"] ?? ""),
			"cpu-weight": String(d["cpu-weight"] ?? ""),
			"cpu-cap": String(d["cpu-cap"] ?? ""),
			"cores-per-socket": String(d["cores-per-socket"] ?? ""),
			"cpu-reservation": String(d["cpu-reservation"] ?? ""),
			"cpu-pins": d["cpu-pins"] ?? "",
			"cpuid.baseline": (d.cpuid?.baseline as string) ?? "",
			nested: !!d.nested,
		},
		body: f => (
			<>
				{f.number("vcpus", "vCPUs", ...ranges.vcpus, {required: true})}
				{f.number("vcpus-max", "Maximum vCPUs", ...ranges["vcpus-max"], {
					placeholder: "none",
					help: "The limit for adding vCPUs while the VM runs.",
				})}
				{f.number("cores-per-socket", "Cores per socket", ...ranges["cores-per-socket"], {
					placeholder: "all",
					help: `The guest sees ${socketsText(Number(f.values.vcpus), Number(f.values["cores-per-socket"]))}.`,
				})}
				{f.select("cpuid.baseline", "CPU type", [["", "Default"], ...choices["cpuid.baseline"]], {
					help: "With a named level the VM migrates between different processors.",
				})}
				{f.number("cpu-weight", "CPU weight", ...ranges["cpu-weight"], {
					placeholder: defaults["cpu-weight"],
					help: "Its share against other VMs when CPUs are short.",
				})}
				{f.number("cpu-cap", "CPU limit", ...ranges["cpu-cap"], {placeholder: "none", help: "In percent of one CPU."})}
				{f.number("cpu-reservation", "CPU reservation", ...ranges["cpu-reservation"], {
					placeholder: "none",
					help: "Guaranteed time, in percent of one CPU. The VM runs only on a node that can reserve it.",
				})}
				{f.text("cpu-pins", "Pin to host CPUs", {
					placeholder: "any, or such as 2,4-7",
					help: "One CPU for each vCPU in turn, counted from 0. The VM runs only on a node that has them.",
				})}
				{f.check("nested", "Nested virtualization")}
				{f.values.nested && (
					<Hint>
						The guest can run a hypervisor. Whatever its CPU type, it then migrates live only between processors of one
						vendor.{old && " Its machine version becomes ringo-4, so Windows may need a new activation."}
					</Hint>
				)}
			</>
		),
		stored: v => ({...v, machine: v.nested && old ? "ringo-4" : (d.machine ?? "")}),
	})
}

export async function editBoot(vm: VM) {
	const d = latest(vm),
		r = await resources()
	const files = [...r.files, ...r.volumes.map(v => `volume:${v.name}`)]
	return editKeys(vm, {
		title: `Boot of ${vm.name}`,
		values: {
			os: (d.os as string) ?? defaults.os,
			firmware: (d.firmware as string) ?? "",
			"secure-boot": !!d["secure-boot"],
			tpm: !!d.tpm,
			"boot-order": d["boot-order"]?.join(", ") ?? "",
			kernel: d.kernel ?? "",
			initrd: d.initrd ?? "",
			cmdline: d.cmdline ?? "",
			machine: d.machine ?? "",
		},
		body: f => (
			<>
				{f.select("os", "Operating system", systems, {help: "Windows gets devices that it has drivers for."})}
				{f.select("firmware", "Firmware", firmwares)}
				{f.values.firmware === "uefi" && f.check("secure-boot", "Secure Boot")}
				{f.values.firmware && f.check("tpm", "TPM 2.0")}
				{d.tpm &&
					(!f.values.tpm || f.values.firmware !== d.firmware || f.values["secure-boot"] !== !!d["secure-boot"]) && (
						<Hint>Disks that are bound to the TPM will need their recovery keys. Suspend BitLocker first.</Hint>
					)}
				{f.values.firmware ? (
					<BootOrder of={d} value={f.values["boot-order"]} set={order => f.set({"boot-order": order})} />
				) : (
					<>
						{f.select("kernel", "Kernel", [["", "Installed on the first disk"], ...files])}
						{f.values.kernel && f.select("initrd", "Initial RAM disk", [["", "None"], ...files])}
						{f.text("cmdline", "Command line", {maxLength: 2047})}
					</>
				)}
				{f.select("machine", "Machine version", choices.machine)}
			</>
		),
		// Keys that contradict the choices go.
		stored: v => ({
			...v,
			"secure-boot": v.firmware === "uefi" && v["secure-boot"],
			tpm: !!v.firmware && v.tpm,
			machine: (v.firmware || v.os === "windows") && !hasScreen(v.machine) ? "ringo-3" : v.machine,
			...(v.firmware
				? {kernel: "", initrd: "", cmdline: "", modules: "", "boot-protocol": ""}
				: {"boot-order": "", initrd: v.kernel && v.initrd}),
		}),
	})
}

export function editCloudInit(vm: VM) {
	const c = latest(vm)["cloud-init"] ?? {}
	return editKeys(vm, {
		title: `Cloud-init of ${vm.name}`,
		prefix: "cloud-init.",
		values: {
			hostname: c.hostname ?? "",
			user: c.user ?? "",
			"ssh-keys": c["ssh-keys"]?.join("\n") ?? "",
			password: "",
			noPassword: false as boolean,
			address: c.address?.join(", ") ?? "",
			gateway: c.gateway?.join(", ") ?? "",
			dns: c.dns?.join(", ") ?? "",
			search: c.search?.join(", ") ?? "",
			"nic-addresses": c["nic-addresses"]?.join(", ") ?? "",
			"user-data": c["user-data"] ?? "",
		},
		body: f => (
			<>
				{f.text("hostname", "Host name", {placeholder: vm.name})}
				{f.text("user", "User", {placeholder: "as in the image", autocomplete: "off"})}
				{!f.values.noPassword &&
					f.text("password", "Password", {
						type: "password",
						autocomplete: "new-password",
						placeholder: c.password ? "unchanged" : "none",
						help: "Only its hash is stored.",
					})}
				{c.password && f.check("noPassword", "Remove the password")}
				{f.area("ssh-keys", "SSH public keys", 3, {help: "One on each line."})}
				{f.text("address", "IP address", {placeholder: "DHCP, or such as 192.168.1.7/24"})}
				{f.text("gateway", "Gateway")}
				{f.text("dns", "DNS servers")}
				{f.text("search", "DNS search domains")}
				{(latest(vm).nics?.length ?? 0) > 1 &&
					f.text("nic-addresses", "Addresses of other NICs", {placeholder: "such as 1=10.0.0.7/24, 2=dhcp"})}
				{f.area("user-data", "User data", 3, {placeholder: "#cloud-config"})}
			</>
		),
		stored: ({noPassword, ...v}) => ({...v, password: noPassword ? "" : (c.password ?? "")}),
		password: v => (v.noPassword ? "" : v.password),
	})
}

export function editOptions(vm: VM) {
	const d = latest(vm)
	return editKeys(vm, {
		title: `Options of ${vm.name}`,
		values: {
			agent: !!d.agent,
			autostart: !!d.autostart,
			"start-order": String(d["start-order"] ?? ""),
			"start-delay": d["start-delay"] ? `${d["start-delay"]}s` : "",
			"on-crash": d["on-crash"] ?? defaults["on-crash"],
			"on-poweroff": d["on-poweroff"] ?? defaults["on-poweroff"],
			watchdog: (d.watchdog as string) ?? "",
			"shutdown-timeout": d["shutdown-timeout"] ?? "",
			"delete-protection": !!d["delete-protection"],
			keyboard: (d.keyboard as string) ?? "",
		},
		body: f => (
			<>
				{f.check("agent", "Guest agent: qemu-guest-agent reports addresses, and freezes file systems for snapshots")}
				{f.select("keyboard", "Keyboard layout", [["", "Default: English (US)"], ...keyboards], {
					help: "The guest's layout, by which Paste types.",
				})}
				{f.check("autostart", "Start with the node")}
				{f.number("start-order", "Start order", ...ranges["start-order"], {
					placeholder: defaults["start-order"],
					help: "Lower starts first, and shuts down last.",
				})}
				{f.text("start-delay", "Start delay", {placeholder: "such as 30s"})}
				{f.text("shutdown-timeout", "Shutdown timeout", {
					placeholder: defaults["shutdown-timeout"],
					help: "How long the guest has to shut down, also when its node restarts.",
				})}
				{f.select("on-crash", "After a crash", [
					["stop", "Stop"],
					["restart", "Restart"],
					["keep", "Keep it for inspection"],
				])}
				{f.select("on-poweroff", "After the guest has powered off", [
					["stop", "Stop"],
					["restart", "Restart"],
				])}
				{f.select(
					"watchdog",
					"Watchdog",
					[
						["", "None"],
						["reset", "Reset"],
						["poweroff", "Power off"],
						["nmi", "Send NMI"],
						["log", "Only log"],
					],
					{help: "What happens when the guest stops serving it."},
				)}
				{f.check("delete-protection", "Delete protection: neither the VM nor its disks can be deleted or replaced")}
			</>
		),
		stored: v => ({...v, machine: (v.agent || v.watchdog) && !hasScreen(d.machine) ? "ringo-3" : (d.machine ?? "")}),
	})
}

export const editSerialPorts = (vm: VM) =>
	editKeys(vm, {
		title: `Serial ports of ${vm.name}`,
		values: {"second-serial-port": !!latest(vm)["second-serial-port"]},
		body: f => (
			<>
				{f.check("second-serial-port", "Second serial port (COM2)")}
				<Hint>The guest gets it at its next start. The tab Serial console then offers both ports.</Hint>
			</>
		),
	})

export function editAdvanced(vm: VM) {
	const d = latest(vm)
	return editKeys(vm, {
		title: `Advanced options of ${vm.name}`,
		values: {
			uuid: d.uuid ?? "",
			"smbios-serial": d["smbios-serial"] ?? "",
			"cdrom-bus": d["cdrom-bus"] ?? "sata",
			clock: d.clock ?? defaults.clock,
			"clock-offset": d["clock-offset"] ?? "",
			"clock-pause": d["clock-pause"] ?? defaults["clock-pause"],
			"console.device": d.console?.device ?? defaults["console.device"],
			"console.scrollback": d.console?.scrollback ? exactSize(d.console.scrollback) : "",
			"cpuid.hide": d.cpuid?.hide?.join(", ") ?? "",
			"hyper-v": !!d["hyper-v"],
			"ignore-msrs": !!d["ignore-msrs"],
			vsock: !!d.vsock,
		},
		body: f => (
			<>
				{f.text("uuid", "UUID", {placeholder: "derived from the name", help: "Licences are often bound to it."})}
				{f.text("smbios-serial", "Serial number", {placeholder: "the VM's name", maxLength: 64})}
				{f.select("cdrom-bus", "Bus of CD drives", [
					["sata", "SATA"],
					["virtio-scsi", "virtio-scsi"],
				])}
				{f.select("clock", "Hardware clock", [
					["utc", "UTC"],
					["local", "Local time, as Windows expects"],
				])}
				{f.values.clock === "local" &&
					f.text("clock-offset", "Offset from UTC", {
						placeholder: "such as 2h or -5h",
						help: "It applies until the guest sets its clock.",
					})}
				{f.select("clock-pause", "After a pause", [
					["catch-up", "The clocks catch up"],
					["stand-still", "The clocks resume where they stopped"],
				])}
				{f.select("console.device", "Console device", [
					["serial", "Serial port"],
					["virtio", "Serial port and VirtIO console"],
				])}
				{f.text("console.scrollback", "Console output to keep", {placeholder: defaults["console.scrollback"]})}
				{f.text("cpuid.hide", "Hidden CPU features", {placeholder: "none, or such as avx512f, kvm"})}
				{f.check("hyper-v", "Hyper-V's paravirtual interface")}
				{!isBeforeRingo4(d) && f.check("ignore-msrs", "Ignore accesses to MSRs that do not exist")}
				{f.check("vsock", "Sockets to the node (AF_VSOCK)")}
			</>
		),
		stored: v => ({
			...v,
			"clock-offset": v.clock === "local" ? v["clock-offset"] : "",
			"cdrom-bus": v["cdrom-bus"] === "sata" ? "" : v["cdrom-bus"],
			// Windows has these two by default, so "false" must be written out.
			"hyper-v": String(v["hyper-v"]),
			"ignore-msrs": String(v["ignore-msrs"]),
			machine: (v.clock === "local" || v["hyper-v"]) && !hasScreen(d.machine) ? "ringo-3" : (d.machine ?? ""),
		}),
	})
}

export const editNotes = (vm: VM) =>
	editKeys(vm, {
		title: `Notes and tags of ${vm.name}`,
		values: {tags: latest(vm).tags?.join(", ") ?? "", notes: latest(vm).notes ?? ""},
		body: f => (
			<>
				{f.text("tags", "Tags", {
					offer: offers.tags,
					help: "For searches, and for roles that are limited to some VMs.",
				})}
				{f.area("notes", "Notes", 8)}
			</>
		),
	})

export const editFolder = (vm: VM) =>
	editKeys(vm, {
		title: `Folder of ${vm.name}`,
		values: {folder: latest(vm).folder ?? ""},
		body: f => f.text("folder", "Folder", asFolder()),
	})

export const editSchedule = (vm: VM) =>
	editKeys(vm, {
		title: `Snapshot schedule of ${vm.name}`,
		values: {
			"snapshot-every": latest(vm)["snapshot-every"] ?? "",
			"snapshot-keep": String(latest(vm)["snapshot-keep"] ?? 7),
		},
		body: f => (
			<>
				{f.text("snapshot-every", "Interval", {
					placeholder: "none, or such as 24h",
					help: "The interval of automatic disk snapshots while the VM runs.",
				})}
				{f.number("snapshot-keep", "Snapshots to keep", ...ranges["snapshot-keep"], {required: true})}
			</>
		),
		stored: v => ({...v, "snapshot-keep": v["snapshot-every"] && v["snapshot-keep"]}),
	})
