// The import of an OVA. The node reads the descriptor; the browser uploads the archive's disks.

import {any, api, inPool, type Schema, target} from "../api"
import {join, sentence, size, to} from "../format"
import {rewordAll} from "../remedies"
import {poll, state} from "../state"
import {type Resources, resources} from "../storage/resources"
import {send, uploads} from "../storage/upload"
import {dialog} from "../ui/dialog"
import {asName, Form} from "../ui/form"
import {useEvents} from "../ui/hooks"
import {say} from "../ui/notes"
import {type Content, Facts, Hint, Wrong} from "../ui/parts"
import {type Folder, members} from "./backupfolder"
import {allVMs} from "./inventory"
import {ranges} from "./schema"

type Plan = Schema["AppliancePlan"]
type Texts = Record<string, string>

// Placement holds the choices that the user makes for any kind of import.
export interface Placement {
	name: string
	pool: string
	networks: Texts
	vlans: Texts
	properties: Texts
	devices: Devices
}

type Devices = NonNullable<Schema["ImportChoices"]["devices"]>

interface Appliance {
	archive: Folder
	files: Schema["ApplianceFile"][]
	about: Plan
}

const headSize = 128
const maxDescriptor = 700 * 1024 // in base64 it fits a request

const initial = (r: Resources) => ({
	chosen: [] as File[],
	appliance: null as Appliance | null,
	problem: "",
	step: "",
	name: "",
	pool: r.pools[0] ?? "",
	networks: {} as Texts,
	vlans: {} as Texts,
	properties: {} as Texts,
	devices: "source" as Devices,
	autostart: false,
})
type Values = ReturnType<typeof initial>

const base64 = async (content: Blob): Promise<string> =>
	btoa(Array.from(new Uint8Array(await content.arrayBuffer()), b => String.fromCharCode(b)).join(""))

async function read(file: File, node: string): Promise<Appliance> {
	if (/\.ovf$/i.test(file.name))
		throw new Error(`${file.name} is a descriptor without its disks. Choose an OVA, or use ringoctl vm import.`)
	const archive = await members(file)
	if (!archive.size) throw new Error(`${file.name} is no OVA.`)
	const files = await Promise.all(
		[...archive].map(async ([name, content]) => ({
			name,
			size: content.size,
			head:
				(await base64(
					/\.(ovf|mf)$/i.test(name) && content.size <= maxDescriptor ? content : content.slice(0, headSize),
				)) || undefined,
		})),
	)
	return {archive, files, about: await api("POST /v1/appliance-plans", {node, body: {files}})}
}

// proposals are the values with which the fields of an appliance begin.
export function proposals(about: Plan, r: Resources): Partial<Placement> {
	const taken = allVMs().map(vm => vm.name),
		theirs = about.networks ?? []
	let name = about.name
	for (let n = 2; taken.includes(name); n++) name = `${about.name}-${n}`
	const only = r.networks.length === 1 && theirs.length === 1 && !about["isolated-networks"] ? r.networks[0]! : ""
	return {
		name,
		networks: Object.fromEntries(theirs.map(n => [n, r.networks.includes(n) ? n : only])),
		vlans: Object.fromEntries(theirs.map(n => [n, ""])),
		properties: Object.fromEntries(about.properties?.map(p => [p.key, p.default ?? ""]) ?? []),
	}
}

// part is the form of one of the tables among the values.
const part = (f: Form<Placement>, key: "networks" | "vlans" | "properties") =>
	new Form<Texts>(f.values[key], change => f.set({[key]: {...f.values[key], ...change}}))

function propertyField(f: Form<Texts>, p: Schema["ApplianceProperty"]) {
	const label = p.label || p.key,
		o = {help: p.description, required: p.required}
	if (p.type === "boolean") {
		return new Form<Record<string, boolean>>({[p.key]: /^(true|1)$/i.test(f.values[p.key]!)}, change =>
			f.set({[p.key]: String(change[p.key])}),
		).check(p.key, label)
	}
	return p.choices
		? f.select(p.key, label, p.choices, o)
		: f.text(p.key, label, {...o, ...(p.password && {type: "password", autocomplete: "new-password"})})
}

function Progress({step}: {step: string}) {
	useEvents("tray")
	const u = [...uploads].find(u => u.volume === step)
	return step ? (
		<p class="used">
			{u ? (
				<>
					<progress max={u.total} value={u.done} />
					{step}: {size(u.done)} of {size(u.total)} uploaded
				</>
			) : (
				`Making ${step}…`
			)}
		</p>
	) : null
}

export const systemOf = (about: Plan): string =>
	join(
		about.os === "windows" ? "Windows" : "Linux or other",
		about.firmware.toUpperCase(),
		about["secure-boot"] && "Secure Boot",
		about.tpm && "TPM",
	)

export function Remarks({about, devices}: {about: Plan; devices: Devices}) {
	const notes = [...(about.notes ?? []), ...(about["device-notes"]?.[devices] ?? [])]
	return notes.length ? (
		<>
			<Hint>Left out or changed:</Hint>
			<ul>
				{rewordAll(notes, about.advised).map(n => (
					<li>{sentence(n)}</li>
				))}
			</ul>
		</>
	) : null
}

const fields = (f: Form<Values>, about: Plan, r: Resources) => (
	<div class="groups">
		<fieldset>
			<legend>Appliance</legend>
			<Facts
				list={[
					["System", systemOf(about)],
					["vCPUs", String(about.vcpus)],
					["Memory", size(about.memory)],
					["Disks", join(...(about.disks?.map(d => size(d)) ?? []))],
					["Notes", about.annotation],
				]}
			/>
			<Remarks about={about} devices={f.values.devices} />
		</fieldset>
		{newVMFields(f, about, r)}
	</div>
)

// choicesOf returns the choices that all kinds of import have. Of the properties,
// it has those that the user has changed.
export const choicesOf = (v: Placement, about: Plan) => ({
	name: v.name,
	pool: v.pool,
	devices: v.devices,
	networks: Object.fromEntries(
		Object.entries(v.networks).map(([from, network]) => [
			from,
			v.vlans[from] && network !== "none" ? `${network}:${v.vlans[from]}` : network,
		]),
	),
	properties: Object.fromEntries(
		about.properties?.flatMap(p =>
			v.properties[p.key] === (p.default ?? "") ? [] : [[p.key, v.properties[p.key]!]],
		) ?? [],
	),
})

// newVMFields returns the form's fields for a Placement. If more is given, the
// source is a VM, whose NICs keep their VLANs.
export function newVMFields<V extends Placement>(form: Form<V>, about: Plan, r: Resources, more?: Content) {
	const f = form as unknown as Form<Placement>,
		networks = part(f, "networks"),
		vlans = part(f, "vlans"),
		properties = part(f, "properties")
	return (
		<>
			<fieldset>
				<legend>New VM</legend>
				{f.text("name", "Name", asName)}
				{f.select("pool", "Pool", r.pools, {required: true})}
				{about.networks?.map(n => (
					<div class="pair" key={n}>
						{networks.select(n, n ? `Network for ${n}` : "Network", [...r.networks, ["none", "No NIC"]], {
							required: true,
							help: about["isolated-networks"]?.includes(n) ? "It was isolated from the LAN." : undefined,
						})}
						{networks.values[n] !== "none" &&
							vlans.number(n, n ? `VLAN for ${n}` : "VLAN", more ? 0 : 1, ranges["nics.vlan"][1], {
								placeholder: more ? "as it was" : "untagged",
							})}
					</div>
				))}
				{f.select("devices", "Devices", [
					["source", "As in the source"],
					["modern", "SATA, NVMe, virtio and e1000e"],
				])}
				{more}
			</fieldset>
			{about.properties && (
				<fieldset class="whole">
					<legend>Properties</legend>
					<div class="pair">{about.properties.map(p => propertyField(properties, p))}</div>
					{about.properties.some(p => p.password) && (
						<Hint>
							The guest reads these from a CD, which has passwords in plain text. Eject and delete it once the guest no
							longer needs it.
						</Hint>
					)}
				</fieldset>
			)}
		</>
	)
}

// makeVolume adds the volume to made as soon as it exists.
async function makeVolume(
	v: Schema["ApplianceVolume"],
	archive: Folder,
	node: string,
	signal: AbortSignal,
	made: string[],
): Promise<void> {
	const file = v.content
		? new Blob([Uint8Array.from(atob(v.content), c => c.charCodeAt(0))])
		: v.files && new Blob(v.files.map(name => archive.get(name)!))
	if (file) await send(file, v.name, {node, signal, checksum: v.checksum})
	else await api("POST /v1/volumes", {node, body: {name: v.name, size: v.size!}})
	made.push(v.name)
	const where = {...inPool(v.name), node}
	if (v.size && (await api("GET /v1/volumes/{pool}/{volume}", where)).size < v.size)
		await api("PATCH /v1/volumes/{pool}/{volume}", {...where, version: any, body: {size: v.size}})
}

// removeUnused spares what a VM names: the definition may have arrived although its answer did not.
async function removeUnused(volumes: string[], node: string): Promise<void> {
	for (const name of volumes) {
		const where = {...inPool(name), node}
		try {
			const v = await api("GET /v1/volumes/{pool}/{volume}", where)
			if (!v["used-by"]) await api("DELETE /v1/volumes/{pool}/{volume}", {...where, version: v.version})
		} catch (e) {
			say(new Error(`The volume ${name} of the import may be left. ${(e as Error).message}`))
		}
	}
}

async function carryOut(
	v: Values,
	{archive, files, about}: Appliance,
	node: string,
	signal: AbortSignal,
	show: (step: string) => void,
): Promise<void> {
	const plan = await api("POST /v1/appliance-plans", {
		node,
		body: {
			files,
			choices: {...choicesOf(v, about), autostart: v.autostart},
		},
	})
	const definition = {text: plan.text!, force: true} // the volumes are yet to be made, and the VM may need an edit before it starts
	await api("POST /v1/definitions", {node, body: {...definition, "dry-run": true}})
	const made: string[] = []
	try {
		for (const volume of plan.volumes ?? []) {
			signal.throwIfAborted()
			show(volume.name)
			await makeVolume(volume, archive, node, signal, made)
		}
		signal.throwIfAborted()
		const {warnings} = await api("POST /v1/definitions", {node, body: definition})
		if (warnings?.length)
			say(new Error(`${v.name} is imported, but cannot start like this: ${warnings.map(w => w.message).join("; ")}`))
	} catch (e) {
		await removeUnused(made, node)
		if (!signal.aborted) throw e
	} finally {
		show("")
	}
}

export async function importOVA(): Promise<void> {
	const r = await resources(),
		{node} = target,
		canceled = new AbortController()
	let name = "",
		reading = 0
	const choose = async (f: Form<Values>, file?: File) => {
		const mine = ++reading
		f.set({appliance: null, problem: ""})
		const change =
			file &&
			(await read(file, node).then(
				appliance => ({appliance, ...proposals(appliance.about, r)}),
				(e: Error) => ({problem: e.message}),
			))
		if (change && mine === reading) f.set(change)
	}
	const done = await dialog({
		title: `Import an OVA to ${state.node?.name}`,
		yes: "Import",
		wide: true,
		values: initial(r),
		body: f => (
			<>
				{f.files("chosen", "OVA file", {onChange: ([file]) => choose(f, file)})}
				<Wrong>{f.values.problem}</Wrong>
				{f.values.appliance
					? fields(f, f.values.appliance.about, r)
					: !f.values.problem && f.values.chosen.length > 0 && <Hint>Reading…</Hint>}
			</>
		),
		footer: f => (f.values.step ? <Progress step={f.values.step} /> : f.check("autostart", "Start with the node")),
		async submit(v, f) {
			if (!v.appliance) throw new Error("Choose an OVA first.")
			await carryOut(v, v.appliance, node, canceled.signal, step => f.set({step}))
			name = v.name
		},
	})
	canceled.abort()
	if (!done) return
	location.hash = to("vms", name)
	await poll()
}
