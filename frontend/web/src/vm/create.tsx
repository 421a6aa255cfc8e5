// The dialog that creates a VM with its disk.

import {any, api, finished, hasStatus, inPool, Refused, type Schema, serving} from "../api"
import {GiB, isTemplate, join, lines, MiB, size, to, words} from "../format"
import {tags} from "../offers"
import {poll, state, visit} from "../state"
import {choicesOf, gapsOf, type Library, library, offers, sharePrefix} from "../storage/library"
import {isos, type Resources, resources} from "../storage/resources"
import {upload, uploads} from "../storage/upload"
import {dialog} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {useEvents} from "../ui/hooks"
import {say} from "../ui/notes"
import {Hint} from "../ui/parts"
import {yamlField} from "../ui/text"
import {cloneModes} from "./actions"
import {set, unset} from "./edit"
import {asFolder} from "./folders"
import {allVMs} from "./inventory"
import {type NewDisk, NewDisks} from "./newdisks"
import {act} from "./power"
import {ranges} from "./schema"
import {firmwares, memoryStep, systems} from "./settings"
import {unattendFields} from "./unattend"

const sources = [
	["upload-iso", "ISO from this PC"],
	["iso", "ISO in a pool"],
	["share-iso", "ISO on a share"],
	["upload-image", "Disk or cloud image from this PC"],
	["template", "Image in a pool"],
	["share-image", "Cloud image on a share"],
	["from-template", "From template"],
	["from", "Clone of a VM"],
	["empty", "No medium"],
	["yaml", "Definition in YAML"],
] as const

// fittingMemory is 2 GiB, or less if the node has not so much free. An eighth stays for the VM's devices.
function fittingMemory(): number {
	const step = 128 * MiB,
		free = state.node?.memory.free ?? Infinity
	return Math.max(
		memoryStep,
		Math.min(
			2 * GiB,
			Math.floor((free * 7) / 8 / step) * step || Math.min(step, Math.floor(free / 2 / memoryStep) * memoryStep),
		),
	)
}

// fittingDisk is 32 GiB, or less in a small pool.
const fittingDisk = (r: Resources, pool: string): number =>
	Math.max(1, Math.min(32, Math.floor((r.free[pool] ?? Infinity) / GiB))) * GiB

// Place holds the resources and media that a node offers for a new VM.
interface Place {
	r: Resources
	media: Schema["Volume"][]
	shared: Library
}

async function placeOf(node?: string): Promise<Place> {
	const [r, media, shared] = await Promise.all([resources(node), isos(node), library(node)])
	return {r, media, shared}
}

const initial = ({r}: Place) => ({
	node: state.node?.name ?? "",
	name: "",
	tags: "",
	folder: "",
	mode: "full",
	clonePool: "",
	cloneNetwork: "",
	source: (r.pools.length ? "upload-iso" : "yaml") as (typeof sources)[number][0],
	files: [] as File[],
	iso: "",
	template: "",
	shared: "",
	from: "",
	os: "linux",
	firmware: "uefi",
	"secure-boot": false,
	tpm: false,
	vcpus: "1",
	"vcpus-max": "",
	agent: true,
	nested: false,
	memory: fittingMemory(),
	pool: r.pools[0] ?? "",
	disk: 0,
	newDisks: [] as NewDisk[],
	network: r.networks[0] ?? "none",
	vlan: "",
	mac: "",
	cloudInit: true,
	user: "",
	password: "",
	"ssh-keys": localStorage.getItem("ssh-keys") ?? "",
	address: "",
	gateway: "",
	dns: "",
	unattend: "",
	windowsTemplate: false,
	start: true,
	autostart: true,
	protect: false,
	text: "name: web\nmemory: 2G\nfirmware: uefi\n",
})
type Values = ReturnType<typeof initial> & {place: Place}

const isImage = (v: Values): boolean =>
	v.source === "upload-image" || v.source === "template" || v.source === "share-image"
const mayCloudInit = (v: Values): boolean => isImage(v) && v.os !== "windows"

const isClone = (v: Values): boolean => v.source === "from" || v.source === "from-template"

const mayUnattend = (v: Values): boolean =>
	isClone(v) ? v.source === "from-template" && v.windowsTemplate : v.os === "windows"

// originals are the templates, or the VMs, of the whole cluster. A template does not need its node.
const originals = (templates: boolean) =>
	allVMs().filter(vm => isTemplate(vm) === templates && (templates || vm.state !== "unknown"))

// nodeOfOriginal returns the node that has the original, unless that is the shown node or does not answer.
const nodeOfOriginal = (v: Values): string | undefined =>
	state.vms.has(v.from)
		? undefined
		: allVMs().find(vm => vm.name === v.from && vm.state !== "unknown")?.node || undefined

const nodeOfNew = (v: Values): string | undefined =>
	v.source === "from" ? nodeOfOriginal(v) : v.node === state.node?.name ? undefined : v.node

const guestFields = (f: Form<Values>, unchanged: string) => (
	<>
		<div class="pair">
			{f.text("user", "User", {placeholder: unchanged, autocomplete: "off"})}
			{f.text("password", "Password", {type: "password", autocomplete: "new-password"})}
		</div>
		{f.area("ssh-keys", "SSH public keys", 2, {placeholder: "ssh-ed25519 AAAA… ann@pc"})}
		{f.text("address", "IP address", {placeholder: "DHCP, or such as 192.168.1.7/24"})}
		{f.values.address && (
			<div class="pair">
				{f.text("gateway", "Gateway")}
				{f.text("dns", "DNS servers")}
			</div>
		)}
	</>
)

const guestOf = (v: Values) => ({
	user: v.user.trim(),
	password: v.password,
	"ssh-keys": lines(v["ssh-keys"]),
	...(v.address && {address: words(v.address), gateway: words(v.gateway), dns: words(v.dns)}),
})

// valuesFromTemplate returns the form's values that depend on the template,
// such as whether it uses cloud-init. The new VM's node is the template's, unless the user has chosen another.
async function valuesFromTemplate(v: Values): Promise<Partial<Values>> {
	const own = nodeOfOriginal(v)
	// A request that names no node is also answered while the template's node is down.
	const {definition} = await api("GET /v1/vms/{name}", {
		name: v.from,
		node: state.vms.has(v.from) ? undefined : (own ?? serving),
	})
	const init = definition["cloud-init"]
	const follows = own && v.node === state.node?.name
	return {
		...(follows && {node: own, place: await placeOf(own), clonePool: "", cloneNetwork: ""}),
		windowsTemplate: definition.os === "windows",
		autostart: !!definition.autostart,
		cloudInit: !!init && !init["user-data"] && !init["user-data-file"],
		...(init?.["ssh-keys"] && {"ssh-keys": init["ssh-keys"].join("\n")}),
	}
}

function cloneFields(f: Form<Values>, r: Resources) {
	const v = f.values,
		template = v.source === "from-template"
	return (
		<>
			<fieldset>
				<legend>Clone</legend>
				{template &&
					f.select("mode", "Mode", cloneModes, {
						help:
							v.mode === "linked" ? "It shares the template's data, and takes space only for its changes." : undefined,
					})}
				{(!template || v.mode === "full") &&
					f.select("clonePool", "Pool", [["", "Same as source"], ...r.pools], {field: "pool"})}
				{f.select("cloneNetwork", "Network", [["", "Same as source"], ...r.networks, ["none", "No NIC"]], {
					field: "network",
				})}
				{v.cloneNetwork !== "none" &&
					f.number("vlan", "VLAN", ...ranges["nics.vlan"], {
						placeholder: v.cloneNetwork ? "untagged" : "same as source",
					})}
			</fieldset>
			{template && (
				<fieldset>
					<legend>Cloud-init</legend>
					{f.check("cloudInit", "Configure the guest by cloud-init")}
					{v.cloudInit && guestFields(f, "as in the template")}
				</fieldset>
			)}
		</>
	)
}

function UploadProgress() {
	useEvents("tray")
	return (
		<>
			{[...uploads].map(u => (
				<p class="used">
					<progress max={u.total} value={u.done} />
					{size(u.done)} of {size(u.total)} uploaded
				</p>
			))}
		</>
	)
}

const choices = (f: Form<Values>) => (
	<>
		{f.check("start", "Start now")}
		{f.values.source !== "yaml" && (
			<>
				{!f.values.protect && f.check("autostart", "Start with the node")}
				{state.cluster && f.check("protect", "High availability")}
			</>
		)}
	</>
)

// nodeField is the field for the new VM's node. A change loads that node's
// pools and networks.
function nodeField(f: Form<Values>) {
	const {pool, network} = f.values
	const nodes =
		state.cluster?.members
			.filter(m => !m.witness && !m.problem && !m.away)
			.map(m => [m.name, `${m.name}, ${size(m.memory.free)} free`] as const) ?? []
	const keep = (value: string, all: string[], none: string) =>
		value === none || all.includes(value) ? value : (all[0] ?? none)
	return (
		nodes.length > 1 &&
		f.select("node", "Node", nodes, {
			onChange(chosen) {
				placeOf(chosen).then(
					place =>
						f.set({
							node: chosen,
							place,
							iso: "",
							template: "",
							clonePool: "",
							cloneNetwork: "",
							newDisks: f.values.newDisks.map(d => ({...d, pool: keep(d.pool, place.r.pools, "")})),
							pool: keep(pool, place.r.pools, ""),
							network: keep(network, place.r.networks, "none"),
						}),
					say,
				)
			},
		})
	)
}

function fields(f: Form<Values>) {
	const v = f.values,
		{r, media, shared} = v.place
	const offered = sources.filter(([id]) =>
		id === "share-iso" ? offers(shared, "iso") : id !== "share-image" || offers(shared, "image"),
	)
	const source = f.select("source", "Install from", offered, {
		onChange: source => f.set({from: "", shared: "", ...(source === "from" && {autostart: false})}),
	})
	if (v.source === "yaml")
		return (
			<>
				{nodeField(f)}
				{source}
				{yamlField(f)}
			</>
		)
	const volumes = (
		v.source === "iso"
			? media
			: r.volumes.filter(x => (x.template || !x["used-by"]) && !media.some(m => m.name === x.name))
	).map(x => [x.name, `${x.name}, ${size(x.size)}${x.template ? ", template" : ""}`] as const)
	return (
		<div class="groups">
			<fieldset>
				<legend>General</legend>
				{f.text("name", "Name", asName)}
				{v.source !== "from" && nodeField(f)}
				{source}
				{v.source.startsWith("upload") &&
					f.files("files", "File", {
						multiple: isImage(v),
						field: "upload",
						help: isImage(v) ? "raw, qcow2, VMDK, VHD, VHDX or VDI, also compressed." : undefined,
					})}
				{v.source === "iso" && f.select("iso", "ISO", volumes, {required: true})}
				{v.source === "share-iso" &&
					f.select("shared", "ISO", choicesOf(shared, "iso"), {required: true, field: "iso", help: gapsOf(shared)})}
				{v.source === "share-image" &&
					f.select("shared", "Image", choicesOf(shared, "image"), {
						required: true,
						field: "image",
						help: gapsOf(shared) ?? "The node copies it to the VM's disk.",
					})}
				{v.source === "template" &&
					f.select("template", "Image", volumes, {required: true, onChange: name => f.set({pool: inPool(name).pool})})}
				{v.source === "from" &&
					f.select(
						"from",
						"VM to clone",
						originals(false).map(vm => vm.name),
						{required: true, help: "Without a guest agent, the clone of a running VM is crash-consistent."},
					)}
				{v.source === "from-template" &&
					f.select(
						"from",
						"Template",
						originals(true).map(vm => vm.name),
						{
							required: true,
							onChange: from => void valuesFromTemplate({...v, from}).then(f.set, say),
							help: originals(true).length
								? "Any node can clone a template whose disks are in a cluster pool."
								: "There is none yet. Convert a stopped VM under More.",
						},
					)}
				<div class="pair">
					{f.text("tags", "Tags", {offer: tags})}
					{f.text("folder", "Folder", {
						...asFolder(),
						help: undefined,
						...(isClone(v) && {placeholder: "same as source"}),
					})}
				</div>
				<UploadProgress />
			</fieldset>
			{isClone(v) ? (
				cloneFields(f, r)
			) : (
				<>
					<fieldset>
						<legend>System</legend>
						<div class="pair">
							{/* Windows 11 asks for so much. */}
							{f.select("os", "Operating system", systems, {
								onChange: os =>
									os === "windows" &&
									f.set({
										tpm: v.firmware === "uefi",
										vcpus: String(Math.max(2, +v.vcpus)),
										memory: Math.max(4 * GiB, v.memory),
										disk: Math.max(64 * GiB, v.disk),
									}),
							})}
							{f.select("firmware", "Firmware", firmwares)}
							{f.number("vcpus", "vCPUs", ...ranges.vcpus, {required: true})}
							{f.size("memory", "Memory", memoryStep, {required: true})}
							{f.select("pool", "Pool", r.pools, {required: true})}
							{f.size("disk", "Disk size", 4096, {
								placeholder: isImage(v) ? "as image" : String(fittingDisk(r, v.pool) / GiB),
							})}
						</div>
						<NewDisks
							disks={v.newDisks}
							pools={r.pools}
							first={{pool: v.pool, size: fittingDisk(r, v.pool)}}
							set={newDisks => f.set({newDisks})}
						/>
						{f.number("vcpus-max", "Maximum vCPUs", ...ranges["vcpus-max"], {placeholder: "automatic"})}
						{f.check("agent", "Guest agent")}
						{f.check("nested", "Nested virtualization")}
						{v.firmware === "uefi" && f.check("secure-boot", "Secure Boot")}
						{v.firmware && f.check("tpm", "TPM 2.0")}
					</fieldset>
					<fieldset>
						<legend>Network</legend>
						{f.select("network", "Network", [...r.networks, ["none", "No NIC"]])}
						{v.network !== "none" && (
							<div class="pair">
								{f.number("vlan", "VLAN", ...ranges["nics.vlan"], {placeholder: "untagged"})}
								{f.text("mac", "MAC address", {placeholder: "generated"})}
							</div>
						)}
					</fieldset>
				</>
			)}
			{mayCloudInit(v) && (
				<fieldset>
					<legend>Cloud-init</legend>
					{f.check("cloudInit", "Configure the guest by cloud-init")}
					{v.cloudInit && guestFields(f, "as in the image")}
				</fieldset>
			)}
			{mayUnattend(v) && (
				<fieldset>
					<legend>Windows</legend>
					{unattendFields(f)}
				</fieldset>
			)}
			{!r.pools.length && (
				<div class="whole">
					<Hint>There is no pool for its disk yet. Add one under Storage.</Hint>
				</div>
			)}
		</div>
	)
}

// summaryOf says in a sentence what the dialog will make.
function summaryOf(v: Values): string {
	const where = state.cluster && v.source !== "from" ? ` on ${v.node}` : ""
	const begin = `${v.name || "It"} will be ${v.protect ? "an HA VM" : "a VM"}${where}`
	const end = v.start ? "It starts at once." : "It stays off."
	if (isClone(v)) {
		const kind = v.source === "from-template" ? v.mode : "full"
		return `${begin}, as a ${kind} clone of ${v.from || "the original"}. ${end}`
	}
	const first = v.disk || (isImage(v) ? 0 : fittingDisk(v.place.r, v.pool))
	const disks = [{size: first, pool: v.pool}, ...v.newDisks].map(
		d => `${d.size ? size(d.size) : "the image"} in ${d.pool}`,
	)
	const nic = v.network === "none" ? "no NIC" : join(`a NIC in ${v.network}`, v.vlan && `VLAN ${v.vlan}`)
	const vcpus = `${v.vcpus} ${+v.vcpus === 1 ? "vCPU" : "vCPUs"}`
	return `${begin}, with ${vcpus}, ${size(v.memory)} of memory and ${nic}. ${disks.length > 1 ? "Disks" : "Disk"}: ${disks.join(", ")}. ${end}`
}

function request(v: Values, r: Resources): Schema["Provision"] {
	const general = {name: v.name, tags: words(v.tags), start: v.start, protect: v.protect}
	const autostart = v.protect ? [] : v.autostart ? unset("autostart") : [set("autostart", "false")]
	const unattend = mayUnattend(v) && v.unattend ? [set("unattend", v.unattend)] : []
	const folder = v.folder.trim() ? [set("folder", v.folder.trim())] : []
	if (isClone(v)) {
		const template = v.source === "from-template"
		return {
			...general,
			from: v.from,
			edits: [...autostart, ...unattend, ...folder],
			network: v.cloneNetwork || undefined,
			vlan: v.cloneNetwork === "none" ? 0 : +v.vlan,
			...(template && v.mode === "linked" ? {linked: true} : {pool: v.clonePool || undefined}),
			...(template && v.cloudInit && guestOf(v)),
		}
	}
	const nic = v.network !== "none"
	// Without a firmware the node takes UEFI, unless the image has an MBR that only a BIOS boots.
	const firmware = v.source.endsWith("-image") && v.firmware === "uefi" ? undefined : v.firmware
	return {
		...general,
		memory: v.memory,
		vcpus: +v.vcpus,
		os: v.os === "windows" ? v.os : undefined,
		firmware,
		pool: v.pool,
		disk: v.disk || (isImage(v) ? 0 : fittingDisk(r, v.pool)),
		"new-disks": v.newDisks.length ? v.newDisks : undefined,
		network: v.network,
		vlan: nic ? +v.vlan : 0,
		upload: v.source === "upload-iso" ? "iso" : v.source === "upload-image" ? "image" : undefined,
		iso: v.source === "iso" ? v.iso : v.source === "share-iso" ? sharePrefix + v.shared : undefined,
		image: v.source === "share-image" ? sharePrefix + v.shared : undefined,
		template: v.source === "template" ? v.template : undefined,
		...(mayCloudInit(v) && v.cloudInit && guestOf(v)),
		edits: [
			...autostart,
			...unattend,
			...folder,
			...(v.firmware ? [] : unset("firmware")),
			...(v.firmware === "uefi" && v["secure-boot"] ? [set("secure-boot", "true")] : []),
			...(v.firmware ? [set("tpm", String(v.tpm))] : []),
			...(v.nested ? [set("nested", "true")] : []),
			...(v.agent ? [] : [set("agent", "false")]),
			...(v["vcpus-max"] ? [set("vcpus-max", v["vcpus-max"])] : []),
			...(nic && v.mac ? [set("nics[0].mac", v.mac.trim())] : []),
			...(mayCloudInit(v) && !v.cloudInit ? unset("cloud-init") : []),
		],
	}
}

const exists = (name: string, node?: string): Promise<boolean> =>
	api("GET /v1/vms/{name}", {name, node}).then(
		() => true,
		() => false,
	)

// check has the node check the request, and puts the name of an uploaded ISO's
// volume into it. An older node of the cluster names that volume after the VM.
async function check(v: Values, body: Schema["Provision"], node?: string): Promise<Schema["ProvisionPlan"]> {
	const file = v.source === "upload-iso" && v.files[0]?.name,
		template = v.source === "from-template"
	const plan =
		file &&
		(await api("POST /v1/provision/check", {node, body: {...body, "file-name": file}}).catch(e =>
			hasStatus(e, 422) ? undefined : Promise.reject(e),
		))
	if (!plan)
		return template
			? api("POST /v1/vms/{name}/provision/check", {name: v.from, node, body})
			: api("POST /v1/provision/check", {node, body})
	body["file-name"] = inPool(plan.upload!).volume
	return plan
}

// provision leaves no uploaded volume behind if it makes no VM.
async function provision(v: Values): Promise<void> {
	const body = request(v, v.place.r),
		node = nodeOfNew(v)
	const plan = await check(v, body, node)
	if (plan.upload) await upload(v.files, plan.upload, node)
	try {
		const task =
			v.source === "from-template"
				? api("POST /v1/vms/{name}/provision", {name: v.from, node, body})
				: api("POST /v1/provision", {node, body})
		await finished((await task).id, node)
	} catch (e) {
		if (!(e instanceof Refused) && (await exists(v.name, node))) return // it only does not start, which its view reports
		if (plan.upload)
			await api("DELETE /v1/volumes/{pool}/{volume}", {...inPool(plan.upload), node, version: any}).catch(say)
		throw e
	}
	if (body["ssh-keys"]) localStorage.setItem("ssh-keys", v["ssh-keys"])
}

async function define(v: Values): Promise<string> {
	const {name} = await api("POST /v1/definitions", {node: nodeOfNew(v), body: {text: v.text}})
	if (v.start) await act({name, node: nodeOfNew(v), state: "stopped"}, "start").catch(() => {}) // its view shows why
	return name
}

// createVM opens the dialog for a new VM. from preselects a template.
export async function createVM(from?: string): Promise<void> {
	const [place] = await Promise.all([placeOf(), poll()])
	const values = {...initial(place), place}
	if (from) Object.assign(values, {source: "from-template", from}, await valuesFromTemplate({...values, from}))
	let address = "",
		node: string | undefined
	const done = await dialog({
		title: state.cluster ? "New VM" : `New VM on ${state.node?.name}`,
		yes: "Create",
		wide: true,
		values,
		body: fields,
		summary: v => v.source !== "yaml" && summaryOf(v),
		footer: choices,
		async submit(v) {
			node = nodeOfNew(v)
			if (v.source === "yaml") {
				address = to("vms", await define(v))
				return
			}
			await provision(v)
			address = v.source.endsWith("iso") && v.firmware ? to("vms", v.name, "screen") : to("vms", v.name)
		},
	})
	if (!done) return
	if (node) visit(node, address)
	else location.hash = address
	await poll()
}
