// The tabs that show a VM's definition, with a button for each part that can be changed.

import {api, type Schema} from "../api"
import {join, rate, size, span} from "../format"
import {isOn, latest, may, seesNode} from "../state"
import {MissingVolume} from "../storage/trash"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Buttons, type Content, Entitled, Facts, Hint, Section, Table} from "../ui/parts"
import {editText} from "../ui/text"
import {
	addDisk,
	addDrive,
	addNIC,
	defaultModel,
	diskName,
	editDisk,
	editNIC,
	eject,
	insert,
	moveDisk,
	nicModels,
	nicPort,
	removeDevice,
	resizeDisk,
	sourceOf,
} from "./devices"
import {insertOwn} from "./owner"
import {addPCI, editPCI} from "./pci"
import {defaults} from "./schema"
import {
	editAdvanced,
	editBoot,
	editCloudInit,
	editMemory,
	editOptions,
	editProcessors,
	editSerialPorts,
	isDynamic,
	memoryRange,
	resizeMemory,
	socketsText,
} from "./settings"
import {editUnattend} from "./unattend"
import {AssignedUSB, addUSB} from "./usb"

interface Props {
	vm: Schema["VM"]
}

const Edit = ({what, run}: {what: string; run(): unknown}) => (
	<Admin label={`Edit ${what}`} run={run}>
		Edit
	</Admin>
)
const Remove = ({what, run}: {what: string; run(): unknown}) => (
	<Admin label={`Remove ${what}`} run={run}>
		Remove
	</Admin>
)

export const bootOf = (d: Schema["Definition"]): string =>
	d.firmware
		? join(
				d.firmware.toUpperCase(),
				d["secure-boot"] && "Secure Boot",
				d.tpm && "TPM 2.0",
				d["boot-order"] && `boots from ${d["boot-order"].join(", ")}`,
			)
		: join(`kernel ${d.kernel ?? "on the first disk"}`, d.initrd, d.cmdline)

const deviceNames: Record<string, string> = {disks: "Disk", nics: "NIC"}
const settingOf = (key: string): string =>
	key.replace(/^(disks|nics)\[(\d+)\]$/, (_, list: string, i: string) => `${deviceNames[list]} ${i}`)

// inWords writes a device, which the node gives as a YAML mapping, as the table of the hardware does.
const inWords = (value = "none") => (
	<span class="long">
		{/^\{.*\}$/.test(value) ? value.slice(1, -1).replaceAll(": true", "").replaceAll(": ", " ") : value}
	</span>
)

// Pending lists the changes that are not in effect yet. An older node tells only that there are some.
export const Pending = ({vm}: Props) =>
	vm.next ? (
		<Section title="Pending changes" look="pending">
			<Table
				head={["Setting", "In effect", "New", "Waits for"]}
				none="They take effect at the VM's next start."
				rows={(vm.pending ?? []).map(c => [
					settingOf(c.key),
					inWords(c.old),
					inWords(c.new),
					c.reason ?? "Reboot, or a stop and a start",
				])}
			/>
		</Section>
	) : null

export function Hardware({vm}: Props) {
	const d = latest(vm),
		disks = d.disks ?? []
	const volumes = useLoad(
		async () => (seesNode() ? api("GET /v1/volumes") : undefined),
		[useEvents("changed"), vm.version],
	).data
	const isMissing = (name?: string) => !!name && !!volumes && !volumes.some(v => v.name === name)
	const mark = (name?: string) => isMissing(name) && <MissingVolume name={name!} />
	const sizeOf = (name?: string) => volumes?.filter(v => v.name === name).map(v => size(v.size))[0]
	const nics = useLoad(async () => d.nics && (await api("GET /v1/vms/{name}", {name: vm.name})).nics, [vm.version]).data
	const firewallOf = (nic: Schema["DefinedNIC"], i: number) => {
		const groups = (!vm.next && nics?.[i]?.firewall?.groups) || nic.firewall // the NIC's status includes the groups that apply by tag
		return groups && `firewall ${groups.join(" ")}`
	}
	const rows: Content[][] = [
		[
			"Memory",
			join(size(d.memory), isDynamic(d) && `dynamic from ${memoryRange(d).map(size).join(" to ")}`),
			<Buttons>
				<Edit what="memory" run={() => editMemory(vm)} />
				{isOn(vm) && vm.definition["memory-max"] && (
					<Admin label="Resize memory" run={() => resizeMemory(vm)}>
						Resize
					</Admin>
				)}
			</Buttons>,
		],
		[
			"Processors",
			join(
				d.vcpus === 1 ? "1 vCPU" : `${d.vcpus} vCPUs`,
				d["cores-per-socket"] && socketsText(d.vcpus ?? 1, d["cores-per-socket"]),
				d["vcpus-max"] && `hot-plug up to ${d["vcpus-max"]}`,
				d.cpuid?.baseline,
				d.nested && "nested virtualization",
				d["cpu-cap"] && `at most ${d["cpu-cap"]} % of one CPU`,
				d["cpu-reservation"] && `${d["cpu-reservation"]} % of one CPU reserved`,
				d["cpu-pins"] && `pinned to the CPUs ${d["cpu-pins"]}`,
			),
			<Edit what="processors" run={() => editProcessors(vm)} />,
		],
		[
			"Serial ports",
			d["second-serial-port"] ? "COM1 and COM2" : "COM1",
			<Edit what="serial ports" run={() => editSerialPorts(vm)} />,
		],
		[
			"Boot",
			join(d.os === "windows" && "Windows", bootOf(d), `machine ${d.machine}`),
			<Edit what="boot" run={() => editBoot(vm)} />,
		],
		...disks.map((disk, i) => [
			`Disk ${i} (${diskName(disks, i).replace(/^\d+, /, "")})`,
			<>
				{join(
					sourceOf(disk),
					sizeOf(disk.volume),
					disk["read-only"] && "read-only",
					disk.snapshot === false && "not in snapshots",
					disk.iops && `${disk.iops} IOPS`,
					disk.rate && rate(disk.rate),
				)}
				{mark(disk.volume)}
			</>,
			<Buttons>
				<Edit what={`disk ${i}`} run={() => editDisk(vm, disk, i)} />
				{disk.volume && !isMissing(disk.volume) && (
					<Admin label={`Resize disk ${i}`} run={() => resizeDisk(disk.volume!)}>
						Resize
					</Admin>
				)}
				<Admin label={`Move disk ${i}`} run={() => moveDisk(vm, disk, i)}>
					Move
				</Admin>
				<Remove
					what={`disk ${i}`}
					run={() =>
						removeDevice(
							vm,
							"disks",
							i,
							`disk ${i}`,
							disk.ram || disk.image
								? "What the guest has written to it is lost."
								: `The ${sourceOf(disk)} stays, with its data.`,
						)
					}
				/>
			</Buttons>,
		]),
		...(d.cdroms ?? []).map((drive, i) => [
			`CD drive ${i}`,
			<>
				<span class="medium">{sourceOf(drive) || "empty"}</span>
				{mark(drive.volume)}
			</>,
			<Buttons>
				<Entitled to="media" run={() => (may("administer") ? insert : insertOwn)(vm, i)}>
					Insert
				</Entitled>
				{sourceOf(drive) && (
					<Entitled to="media" run={() => eject(vm, i)}>
						Eject
					</Entitled>
				)}
				<Remove
					what={`CD drive ${i}`}
					run={() => removeDevice(vm, "cdroms", i, `CD drive ${i}`, "The ISO stays where it is.")}
				/>
			</Buttons>,
		]),
		...(d.nics ?? []).map((nic, i) => [
			`NIC ${i}`,
			join(
				`network ${nicPort(nic)}`,
				nic.mac,
				nicModels[nic.model ?? defaultModel(d)],
				nic.isolated && "isolated",
				nic.rate && rate(nic.rate),
				firewallOf(nic, i),
			),
			<Buttons>
				<Edit what={`NIC ${i}`} run={() => editNIC(vm, nic, i)} />
				<Remove
					what={`NIC ${i}`}
					run={() => removeDevice(vm, "nics", i, `NIC ${i}`, "The guest loses this connection.")}
				/>
			</Buttons>,
		]),
		...(d.pci ?? []).map((p, i) => [
			`PCI device ${i}`,
			join(p.device, p.reset === "none" && "without a reset", p.trusted && "trusted"),
			<Buttons>
				<Edit what={`PCI device ${i}`} run={() => editPCI(vm, p, i)} />
				<Remove
					what={`PCI device ${i}`}
					run={() => removeDevice(vm, "pci", i, p.device, "The device stays reserved for VMs, with its data.")}
				/>
			</Buttons>,
		]),
		...(d.usb ?? []).map((u, i) => [
			`USB device ${i}`,
			<AssignedUSB vm={vm.name} entry={u} />,
			<Buttons>
				<Remove
					what={`USB device ${i}`}
					run={() =>
						removeDevice(
							vm,
							"usb",
							i,
							`USB device ${i}`,
							"The guest loses it at once, as if it were unplugged. Unmount a disk first.",
						)
					}
				/>
			</Buttons>,
		]),
	]
	return (
		<Section
			title="Hardware"
			look="devices"
			actions={
				<Buttons>
					<Admin run={() => addDisk(vm)}>Add a disk</Admin>
					<Admin run={() => addDrive(vm)}>Add a CD drive</Admin>
					<Admin run={() => addNIC(vm)}>Add a NIC</Admin>
					<Admin run={() => addPCI(vm)}>Add a PCI device</Admin>
					<Admin run={() => addUSB(vm)}>Add a USB device</Admin>
				</Buttons>
			}
		>
			<Table head={["Device", "Configuration", ""]} rows={rows} />
		</Section>
	)
}

export function CloudInit({vm}: Props) {
	const c = latest(vm)["cloud-init"]
	return (
		<Section title="Cloud-init" actions={<Edit what="cloud-init" run={() => editCloudInit(vm)} />}>
			{c && (
				<Facts
					list={[
						["Host name", c.hostname ?? c["instance-name"] ?? vm.name],
						["User", c.user ?? "as in the image"],
						[
							"SSH public keys",
							c["ssh-keys"]?.map(k => (
								<div>
									<code>{k}</code>
								</div>
							)) ?? "none",
						],
						["Password", c.password ? "set" : "none"],
						["IP address", c.address?.join(", ") ?? "DHCP"],
						["Gateway", c.gateway?.join(", ")],
						["DNS servers", c.dns?.join(", ")],
						["DNS search domains", c.search?.join(", ")],
						["Addresses of other NICs", c["nic-addresses"]?.join(", ")],
						["User data", c["user-data"] && <pre>{c["user-data"]}</pre>],
					]}
				/>
			)}
			<Hint>
				{c
					? "The guest applies changes at the VM's next start. Any change replaces its SSH host keys."
					: "This VM has no cloud-init disk. A cloud image needs one for its SSH key and its address."}
			</Hint>
		</Section>
	)
}

export function Options({vm}: Props) {
	const d = latest(vm)
	return (
		<Section
			title="Options"
			actions={
				<Buttons>
					<Edit what="options" run={() => editOptions(vm)} />
					<Admin label="Edit advanced options" run={() => editAdvanced(vm)}>
						Advanced
					</Admin>
				</Buttons>
			}
		>
			<Facts
				list={[
					["Guest agent", d.agent ? "yes" : "no"],
					["Keyboard layout", d.keyboard ?? defaults.keyboard],
					["Start with the node", d.autostart ? "yes" : "no"],
					["Start order", d["start-order"]],
					["Start delay", span(d["start-delay"] ?? 0)],
					["After a crash", d["on-crash"]],
					["After a power-off", d["on-poweroff"]],
					[
						"Answer file",
						(d.os === "windows" || d.unattend) && (
							<>
								{d.unattend ? "set" : "none"} <Edit what="answer file" run={() => editUnattend(vm)} />
							</>
						),
					],
					["Watchdog", d.watchdog ?? "none"],
					["Shutdown timeout", d["shutdown-timeout"] ?? defaults["shutdown-timeout"]],
					["Delete protection", d["delete-protection"] ? "yes" : "no"],
				]}
			/>
		</Section>
	)
}

export function YAML({vm: {name, version}}: Props) {
	const read = () => api("GET /v1/vms/{name}/text", {name})
	const text = useLoad(read, [version])
	const edit = () =>
		editText(`Definition of ${name}`, read, (text, version) =>
			api("PATCH /v1/vms/{name}", {name, version, body: {text}}),
		)
	return (
		<Section title="Definition" actions={<Edit what="the YAML" run={() => edit().then(text.reload)} />}>
			<Await from={text}>{t => <pre>{t.text}</pre>}</Await>
		</Section>
	)
}
