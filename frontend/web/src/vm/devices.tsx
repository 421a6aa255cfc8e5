// The dialogs of a VM's disks, CD drives and NICs.

import {any, api, hasStatus, inPool, type Schema} from "../api"
import {GiB, join, MiB, size} from "../format"
import {freeLUNs} from "../offers"
import {changed, isOn, latest} from "../state"
import {decrypting} from "../storage/encryption"
import {volumeName} from "../storage/images"
import {choicesOf, gapsOf, library, offers} from "../storage/library"
import {isos, type Resources, resources} from "../storage/resources"
import {upload} from "../storage/upload"
import {resize} from "../storage/volumes"
import {ask, dialog, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {say} from "../ui/notes"
import {append, editKeys, patcher, upgrade} from "./edit"
import {defaults, ranges, steps} from "./schema"

type VM = Schema["VM"]
type Disk = Schema["DefinedDisk"]
type NIC = Schema["DefinedNIC"]

export const sourceOf = (d: Disk & {share?: string}): string =>
	d.share
		? `share ${d.share}`
		: d.volume
			? `volume ${d.volume}`
			: d.san
				? `LUN ${d.san}`
				: d.device
					? `disk ${d.device}`
					: d.image
						? `image ${d.image}`
						: d.backup
							? `backup ${d.backup}`
							: d.ram
								? `${size(d.ram)} of RAM`
								: ""

// diskName is what Linux calls a virtio disk; a disk on another bus has its number and the bus.
export function diskName(disks: Disk[], i: number): string {
	const isVirtio = (disk?: Disk) => (disk?.bus ?? "virtio") === "virtio"
	return isVirtio(disks[i])
		? `vd${String.fromCharCode(97 + disks.slice(0, i).filter(isVirtio).length)}`
		: join(String(i), buses.find(([bus]) => bus === disks[i]?.bus)?.[1], disks[i]?.["scsi-id"])
}

const buses = [
	["virtio", "VirtIO"],
	["sata", "SATA"],
	["nvme", "NVMe"],
	["virtio-scsi", "VirtIO SCSI"],
	["pvscsi", "VMware PVSCSI"],
] as const
const isSCSI = (bus: string) => bus === "virtio-scsi" || bus === "pvscsi"
const only = <T,>(offered: unknown, choice: T): T[] => (offered ? [choice] : [])

// uploadFields choose a file of this PC, and its volume.
const uploadFields = (f: Form<{files: File[]; pool: string; name: string}>, r: Resources, label: string) => (
	<>
		{f.files("files", label, {multiple: true, onChange: files => f.set({name: f.values.name || volumeName(files)})})}
		{f.select("pool", "Pool", r.pools)}
		{f.text("name", "Name of the volume", asName)}
	</>
)

export async function addDisk(vm: VM): Promise<void> {
	const r = await resources(),
		d = latest(vm),
		disks = d.disks ?? []
	const home = disks.find(x => x.volume)?.volume
	const unused = r.volumes.filter(v => !v["used-by"] && !v["in-use"] && !v.template).map(v => v.name)
	await dialog({
		title: `Add a disk to ${vm.name}`,
		yes: "Add",
		values: {
			kind: r.pools.length ? "new" : "ram",
			source: "",
			pool: home ? inPool(home).pool : (r.pools[0] ?? ""),
			size: 32 * GiB,
			files: [] as File[],
			name: "",
			bus: d.os === "windows" ? "nvme" : "virtio",
		},
		body(f) {
			const {kind} = f.values
			const choices = {volume: unused, device: r.disks, image: r.files}[kind]
			return (
				<>
					{f.select(
						"kind",
						"Storage",
						[
							...only(r.pools.length, ["new", "New volume"] as const),
							...only(unused.length, ["volume", "Existing volume"] as const),
							...only(r.pools.length, ["upload", "Disk image from this PC"] as const),
							["san", "LUN of a SAN"],
							...only(r.disks.length, ["device", "Disk of the node"] as const),
							...only(r.files.length, ["image", "Image of the bundle"] as const),
							["ram", "RAM disk"],
						],
						{onChange: () => f.set({source: ""})},
					)}
					{kind === "new" && f.select("pool", "Pool", r.pools)}
					{(kind === "new" || kind === "ram") && f.size("size", "Size", steps["disks.ram"], {required: true})}
					{kind === "upload" && uploadFields(f, r, "Disk image")}
					{kind === "san" &&
						f.text("source", "LUN", {offer: freeLUNs, required: true, placeholder: "array/1", field: "san"})}
					{choices && f.select("source", "Source", choices, {required: true, field: kind})}
					{f.select("bus", "Bus", buses)}
				</>
			)
		},
		async submit(v, f) {
			const bus = v.bus === (d.os === "windows" ? "nvme" : "virtio") ? "" : v.bus
			const edits = v.bus === "virtio" ? [] : upgrade(d),
				patch = patcher(vm)
			if (v.kind === "new" && !bus) return patch({edits, "new-disks": [{size: v.size, pool: v.pool}]}, [])
			if (v.kind === "new" || v.kind === "upload") {
				const taken = new Set(r.volumes.map(x => x.name))
				let n = 0
				while (taken.has(`${v.pool}/${vm.name}-disk${n}`)) n++
				const source =
					v.kind === "new"
						? (await api("POST /v1/volumes", {body: {name: `${v.pool}/${vm.name}-disk${n}`, size: v.size}})).name
						: await upload(v.files, `${v.pool}/${v.name}`)
				v = {...v, kind: "volume", source}
				f.set(v) // a second attempt takes the same volume
			}
			return patch({edits: [...edits, append("disks", {[v.kind]: v.kind === "ram" ? v.size : v.source, bus})]}, [])
		},
	})
}

export const editDisk = (vm: VM, d: Disk, i: number) =>
	editKeys(vm, {
		title: `Edit disk ${i} of ${vm.name}`,
		prefix: `disks[${i}].`,
		values: {
			bus: d.bus ?? "virtio",
			"read-only": !!d["read-only"],
			serial: d.serial ?? "",
			slot: String(d.slot ?? ""),
			"scsi-id": d["scsi-id"] ?? "",
			vendor: d.vendor ?? "",
			product: d.product ?? "",
			wwn: d.wwn ?? "",
			iops: String(d.iops ?? ""),
			rate: d.rate ?? 0,
			burst: d.burst ?? "",
			"on-error": d["on-error"] ?? "",
			snapshot: d.snapshot ?? true,
		},
		stored: v => ({
			...v,
			...(isSCSI(v.bus) ? {} : {vendor: "", product: "", wwn: ""}),
			burst: v.iops || v.rate ? v.burst : "",
			snapshot: v.snapshot ? "" : "false",
		}),
		body: f => (
			<>
				{f.select("bus", "Bus", buses, {
					onChange: bus => {
						// A disk leaves its controller, so the node has to find it another place.
						if (bus === d.bus) f.set({slot: String(d.slot ?? ""), "scsi-id": d["scsi-id"] ?? ""})
						else if (d["scsi-id"]) f.set({slot: "", "scsi-id": ""})
					},
				})}
				{f.text("serial", "Serial number", {maxLength: isSCSI(f.values.bus) ? 36 : 20})}
				{isSCSI(f.values.bus) && (
					<>
						<div class="pair">
							{f.number("slot", "Controller's slot", ...ranges["disks.slot"], {placeholder: "automatic"})}
							{f.text("scsi-id", "Target and LUN", {placeholder: "automatic, or such as 2:0"})}
						</div>
						<div class="pair">
							{f.text("vendor", "Vendor", {maxLength: 8, placeholder: "Ringo"})}
							{f.text("product", "Product", {maxLength: 16, placeholder: "Virtual disk"})}
						</div>
						{f.text("wwn", "World wide name", {placeholder: "none"})}
					</>
				)}
				{f.number("iops", "IOPS limit", ...ranges["disks.iops"], {placeholder: "none"})}
				{f.size("rate", "Bandwidth limit per second", 1024, {placeholder: "none", unit: MiB})}
				{!!(f.values.iops || f.values.rate) &&
					f.text("burst", "Burst", {
						placeholder: defaults["disks.burst"],
						help: "How far a disk that was idle may run ahead of its limits.",
					})}
				{f.select("on-error", "On an I/O error", [
					["", "Wait for space; report other errors"],
					["report", "Report it to the guest"],
					["hold", "Wait until the disk is back"],
				])}
				{f.check("read-only", "Read-only")}
				{f.check("snapshot", "Include in snapshots")}
			</>
		),
	})

export const resizeDisk = async (name: string) => resize(await api("GET /v1/volumes/{pool}/{volume}", inPool(name)))

// moveDisk gives a disk another backend, also while the VM runs.
export async function moveDisk(vm: VM, d: Disk, disk: number) {
	const [r, all] = await Promise.all([resources(), api("GET /v1/disks")])
	const unused = (luns: boolean) =>
		all
			.filter(x => !x.user && !x["read-only"] && !!x.paths === luns)
			.map(x => [x.name, join(x.name, size(x.size), x.model)] as const)
	const from = d.volume ? inPool(d.volume) : undefined
	return dialog({
		title: `Move disk ${disk} of ${vm.name}`,
		yes: "Move",
		values: {
			kind: "volume",
			pool: r.pools.find(p => p !== from?.pool) ?? r.pools[0] ?? "",
			volume: from?.volume ?? `${vm.name}-${disk}`,
			target: "",
			erase: false,
			trash: false,
		},
		body: f => (
			<>
				{f.select(
					"kind",
					"To",
					[
						["volume", "New volume"],
						["san", "LUN"],
						["device", "Disk of the node"],
					],
					{onChange: () => f.set({target: ""})},
				)}
				{f.values.kind === "volume" ? (
					<div class="pair">
						{f.select(
							"pool",
							"Pool",
							r.pools.map(p => [p, `${p}, ${size(r.free[p] ?? 0)} free`]),
							{required: true},
						)}
						{f.text("volume", "Volume name", asName)}
					</div>
				) : (
					<>
						{f.select("target", f.values.kind === "san" ? "LUN" : "Disk", unused(f.values.kind === "san"), {
							required: true,
						})}
						{f.check("erase", "Erase what the LUN or disk holds")}
					</>
				)}
				{d.volume && f.check("trash", "Move the old volume to the trash")}
			</>
		),
		async submit(v) {
			const to = v.kind === "volume" ? {volume: `${v.pool}/${v.volume}`} : {[v.kind]: v.target, erase: v.erase}
			await decrypting(decrypt =>
				api("POST /v1/vms/{name}/disks/{disk}/move", {
					name: vm.name,
					disk,
					version: any,
					body: {...to, "delete-source": v.trash, decrypt},
				}),
			)
			say(`Disk ${disk} of ${vm.name} is being moved.`)
		},
	})
}

export function removeDevice(
	vm: VM,
	list: "disks" | "cdroms" | "nics" | "pci" | "usb",
	i: number,
	what: string,
	outcome: string,
) {
	const key = `${list}[${i}]`,
		patch = patcher(vm)
	return warn(`Remove ${what} from ${vm.name}?`, outcome, "Remove", () => patch({edits: [{op: "remove", key}]}, [key]))
}

export const addDrive = (vm: VM) =>
	ask(
		`Add a CD drive to ${vm.name}?`,
		`It is empty at first.${isOn(vm) ? " The guest gets it at the VM's next start." : ""}`,
		"Add",
		() => patcher(vm)({edits: [...upgrade(latest(vm)), append("cdroms", {})]}, []),
	)

export async function insert({name}: VM, drive: number): Promise<void> {
	const [r, media, shared] = await Promise.all([resources(), isos(), library()])
	const kinds = [
		...only(media.length, ["volume", "ISO in a pool"] as const),
		...only(+offers(shared, "iso"), ["share", "ISO on a share"] as const),
		...only(r.pools.length, ["upload", "ISO from this PC"] as const),
		...only(r.files.length, ["image", "ISO of the bundle"] as const),
	]
	if (!kinds[0]) throw new Error("There is nothing to insert. Create a pool for the ISO first.")
	await dialog({
		title: `Insert into CD drive ${drive} of ${name}`,
		yes: "Insert",
		values: {kind: kinds[0][0] as string, source: "", files: [] as File[], pool: r.pools[0] ?? "", name: ""},
		body: f => (
			<>
				{f.select("kind", "Medium", kinds, {onChange: () => f.set({source: ""})})}
				{f.values.kind === "upload"
					? uploadFields(f, r, "ISO file")
					: f.values.kind === "share"
						? f.select("source", "ISO", choicesOf(shared, "iso"), {required: true, help: gapsOf(shared)})
						: f.select("source", "ISO", f.values.kind === "image" ? r.files : media.map(v => v.name), {required: true})}
			</>
		),
		async submit(v, f) {
			if (v.kind === "upload") {
				v = {...v, kind: "volume", source: await upload(v.files, `${v.pool}/${v.name}`)}
				f.set(v)
			}
			await api("PUT /v1/vms/{name}/cdroms/{drive}", {name, drive, body: {[v.kind]: v.source}, version: any})
			changed("edited")
		},
	})
}

export const eject = ({name}: VM, drive: number) =>
	ask(`Eject CD drive ${drive} of ${name}?`, "The guest loses the medium, also if it still uses it.", "Eject", () =>
		api("DELETE /v1/vms/{name}/cdroms/{drive}", {name, drive, version: any}).then(() => changed("edited")),
	)

// nicPort describes where a NIC is connected, and how.
export const nicPort = (n: NIC): string =>
	join(
		n.network,
		n.vlan && `VLAN ${n.vlan}`,
		n.trunk && `trunk ${n.trunk}`,
		n["extra-macs"] && `extra MACs ${n["extra-macs"].join(" ")}`,
		n.promiscuous && "promiscuous",
		n["network-control"] && "network control",
		n.disconnected && "disconnected",
	)

const nicValues = (n: NIC) => ({
	network: n.network,
	vlan: String(n.vlan ?? ""),
	mac: n.mac ?? "",
	model: (n.model as string) ?? "",
	name: n.name ?? "",
	rate: n.rate ?? 0,
	addresses: n.addresses?.join(", ") ?? "",
	isolated: !!n.isolated,
	trunk: n.trunk ?? "",
	"extra-macs": n["extra-macs"]?.join(", ") ?? "",
	promiscuous: !!n.promiscuous,
	"network-control": !!n["network-control"],
	connected: !n.disconnected,
	firewall: n.firewall?.join(", ") ?? "",
	connections: String(n.connections ?? ""),
})

const nicKeys = ({connected, ...keys}: ReturnType<typeof nicValues>) => ({...keys, disconnected: !connected})

export const nicModels: Record<string, string> = {virtio: "VirtIO", e1000e: "Intel e1000e", vmxnet3: "VMware vmxnet3"}
export const defaultModel = (d: Schema["Definition"]): string => (d.os === "windows" ? "e1000e" : "virtio")

// nicChoices returns the networks for guests, and the firewall groups. An older
// node has no groups.
async function nicChoices() {
	const [networks, firewall] = await Promise.all([
		api("GET /v1/networks"),
		api("GET /v1/firewall", {query: {local: true}}).catch(e => (hasStatus(e, 404) ? null : Promise.reject(e))),
	])
	return {networks: networks.filter(n => !n.roles || n.roles.includes("guests")), groups: firewall?.groups ?? []}
}

const nicFields =
	(vm: VM, {networks, groups}: Awaited<ReturnType<typeof nicChoices>>) =>
	(f: Form<ReturnType<typeof nicValues>>) => (
		<>
			{f.check("connected", "Connected")}
			{f.select(
				"network",
				"Network",
				networks.map(n => n.name),
				{
					required: true,
					onChange: name => {
						if (networks.some(n => n.name === name && n.on)) f.set({vlan: "", trunk: ""})
					},
				},
			)}
			{f.number("vlan", "VLAN", ...ranges["nics.vlan"], {
				placeholder: String(networks.find(n => n.name === f.values.network)?.["guest-vlan"] ?? "untagged"),
			})}
			{f.text("mac", "MAC address", {placeholder: "generated"})}
			{f.select("model", "Model", [
				["", `Default (${nicModels[defaultModel(latest(vm))]})`],
				...Object.entries(nicModels),
			])}
			{f.text("name", "Name in Linux", {placeholder: "by its slot, or such as ens192"})}
			{f.size("rate", "Rate limit per second", 1024, {placeholder: "none", unit: MiB})}
			{f.text("addresses", "Allowed IP addresses", {placeholder: "any"})}
			{groups.length > 0 && (
				<>
					{f.several(
						"firewall",
						"Firewall groups",
						groups.map(g => [
							g.name,
							g.tags?.some(tag => latest(vm).tags?.includes(tag)) ? `${g.name} (applies by a tag)` : g.name,
						]),
						{help: "Their rules apply in the order of ticking."},
					)}
					{f.number("connections", "Tracked connections", ...ranges["nics.connections"], {
						placeholder: defaults["nics.connections"],
					})}
				</>
			)}
			{f.text("trunk", "Trunk", {
				placeholder: "none, or such as 10, 20-29",
				help: "The VLANs that the guest uses with tags.",
			})}
			{f.text("extra-macs", "Extra MAC addresses", {
				placeholder: "none",
				help: "Those of VRRP or CARP, or any for bridged containers.",
			})}
			{f.check("isolated", "Isolated from other isolated NICs")}
			{f.check("promiscuous", "Promiscuous: sees the traffic of other VMs")}
			{f.check("network-control", "Network control: may use the priority of heartbeats")}
		</>
	)

export async function addNIC(vm: VM): Promise<void> {
	const choices = await nicChoices()
	await dialog({
		title: `Add a NIC to ${vm.name}`,
		yes: "Add",
		values: nicValues({network: choices.networks[0]?.name ?? ""}),
		body: nicFields(vm, choices),
		submit: v =>
			patcher(vm)(
				{
					edits: [
						...(v.name || (v.model && v.model !== "virtio") ? upgrade(latest(vm)) : []),
						append("nics", nicKeys(v)),
					],
				},
				[],
			),
	})
}

export const editNIC = async (vm: VM, nic: NIC, i: number) =>
	editKeys(vm, {
		title: `Edit NIC ${i} of ${vm.name}`,
		prefix: `nics[${i}].`,
		values: nicValues(nic),
		stored: nicKeys,
		body: nicFields(vm, await nicChoices()),
	})
