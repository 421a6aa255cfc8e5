// The dialogs of a VM's memory, processors, boot, cloud-init and options.
import {any, api, type Schema} from "../api"
import {MiB} from "../format"
import {latest} from "../state"
import {resources} from "../storage/resources"
import {dialog} from "../ui/dialog"
import {Hint} from "../ui/parts"
import {BootOrder} from "./bootorder"
import {editKeys} from "./edit"
import {keyboards} from "./keyboards"
import {hasScreen} from "./screen"

type VM = Schema["VM"]
type Definition = Schema["Definition"]

export const memoryStep = 2 * MiB
export const memoryRange = (d: Definition): [number, number] => [
	d["memory-min"] ?? d.memory,
	d["memory-max"] ?? d.memory,
]
export const isDynamic = (d: Definition): boolean =>
	memoryRange(d)[0] < (d["memory-hot-add"] === "manual" ? d.memory : memoryRange(d)[1])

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
						{f.number("memory-buffer", "Buffer", 0, 1000, {
							placeholder: "20",
							help: "Headroom above the guest's demand, in percent.",
						})}
						{f.number("memory-weight", "Weight", 1, 10000, {
							placeholder: "100",
							help: "Its share against other VMs when RAM is short.",
						})}
						{f.text("memory-group", "Group", {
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

export function editProcessors(vm: VM) {
	const d = latest(vm),
		old = /^ringo-[123]$/.test(d.machine ?? "")
	return editKeys(vm, {
		title: `Processors of ${vm.name}`,
		values: {
			vcpus: String(d.vcpus ?? 1),
			"vcpus-max": String(d["vcpus-max"] ?? ""),
			"cpu-weight": String(d["cpu-weight"] ?? ""),
			"cpu-cap": String(d["cpu-cap"] ?? ""),
			"cpuid.baseline": (d.cpuid?.baseline as string) ?? "",
			nested: !!d.nested,
		},
		body: f => (
			<>
				{f.number("vcpus", "vCPUs", 1, 64, {required: true})}
				{f.number("vcpus-max", "Maximum vCPUs", 1, 64, {
					placeholder: "none",
					help: "The limit for adding vCPUs while the VM runs.",
				})}
				{f.select("cpuid.baseline", "CPU type", [["", "Default"], "host", "x86-64-v2", "x86-64-v3"], {
					help: "With a named level the VM migrates between different processors.",
				})}
				{f.number("cpu-weight", "CPU weight", 1, 10000, {
					placeholder: "100",
					help: "Its share against other VMs when CPUs are short.",
				})}
				{f.number("cpu-cap", "CPU limit", 1, 6400, {placeholder: "none", help: "In percent of one CPU."})}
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
			os: (d.os as string) ?? "linux",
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
				{f.select("machine", "Machine version", ["ringo-1", "ringo-2", "ringo-3", "ringo-4"])}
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
			"on-crash": d["on-crash"] ?? "stop",
			"on-poweroff": d["on-poweroff"] ?? "stop",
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
				{f.number("start-order", "Start order", 0, 2 ** 20, {
					placeholder: "100",
					help: "Lower starts first, and shuts down last.",
				})}
				{f.text("start-delay", "Start delay", {placeholder: "such as 30s"})}
				{f.text("shutdown-timeout", "Shutdown timeout", {
					placeholder: "1m",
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

export const editNotes = (vm: VM) =>
	editKeys(vm, {
		title: `Notes and tags of ${vm.name}`,
		values: {tags: latest(vm).tags?.join(", ") ?? "", notes: latest(vm).notes ?? ""},
		body: f => (
			<>
				{f.text("tags", "Tags", {help: "For searches, and for roles that are limited to some VMs."})}
				{f.area("notes", "Notes", 8)}
			</>
		),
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
				{f.number("snapshot-keep", "Snapshots to keep", 1, 100, {required: true})}
			</>
		),
		stored: v => ({...v, "snapshot-keep": v["snapshot-every"] && v["snapshot-keep"]}),
	})
