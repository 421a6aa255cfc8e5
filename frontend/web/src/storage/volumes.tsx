// The dialogs and buttons of volumes.
import {any, api, inPool, type Schema, url} from "../api"
import {GiB, join, size} from "../format"
import {changed, may} from "../state"
import {dialog, inform, warn} from "../ui/dialog"
import {asName, type Form} from "../ui/form"
import {say} from "../ui/notes"
import {Admin, Button, Buttons, Facts, Hint} from "../ui/parts"
import {decrypting} from "./encryption"
import {volumeName} from "./images"
import {isos} from "./resources"
import {Copy} from "./routes"
import {upload} from "./upload"

type Pool = Schema["Pool"]
type Volume = Schema["Volume"]

// copiesField chooses a number of copies. usual, if given, names the choice that leaves it to the node.
export const copiesField = (f: Form<{copies: string}>, usual?: string) =>
	f.select("copies", "Copies", [...(usual ? [["", usual] as const] : []), "1", "2", "3"], {
		help: "Each lies on another disk, SAN or node.",
	})

export const createVolume = (p: Pool) =>
	dialog({
		title: `New volume in ${p.name}`,
		yes: "Create",
		values: {name: "", size: 8 * GiB, copies: ""},
		body: f => (
			<>
				{f.text("name", "Name", asName)}
				{f.size("size", "Size", 4096, {required: true, help: "It takes space only where something was written."})}
				{!!p.copies && copiesField(f, `${p.copies}, as the pool says`)}
			</>
		),
		submit: v =>
			api("POST /v1/volumes", {body: {name: `${p.name}/${v.name}`, size: v.size, copies: +v.copies || undefined}}),
	})

export const uploadImage = (p: Pool) =>
	dialog({
		title: `Upload a disk image to ${p.name}`,
		yes: "Upload",
		values: {files: [] as File[], name: ""},
		body: f => (
			<>
				{f.files("files", "Image", {
					multiple: true,
					onChange: files => f.set({name: f.values.name || volumeName(files)}),
					help: "ISO, raw, qcow2, VMDK, VHD, VHDX or VDI, also compressed. For a VMDK of several files, choose them all.",
				})}
				{f.text("name", "Name of the volume", asName)}
			</>
		),
		submit: v =>
			void upload(v.files, `${p.name}/${v.name}`).then(async name => {
				await isos().then(
					() => changed("changed"),
					() => {},
				) // so that the list has its kind
				say(`${name} is there.`)
			}, say),
	})

export async function importImage(p: Pool): Promise<void> {
	const files = await api("GET /v1/files")
	await dialog({
		title: `Import an image of the bundle to ${p.name}`,
		yes: "Import",
		values: {file: "", name: ""},
		body: f => (
			<>
				{f.select(
					"file",
					"Image",
					files.map(x => x.name),
					{required: true},
				)}
				{f.text("name", "Name of the volume", asName)}
			</>
		),
		submit: v => api("POST /v1/imports", {body: {file: v.file, volume: `${p.name}/${v.name}`}}),
	})
}

const users = (v: Volume): string => (v["used-by"] ? `VMs that use it: ${v["used-by"].join(", ")}. ` : "")
const restorable = "It can be restored from the trash for a day, or until the pool needs the space."

// aftermath says whom a deletion affects, and how it is undone.
const aftermath = (v: Volume): string =>
	users(v) + (v.snapshot || v.restoring ? "All that is on it is lost." : restorable)

// afterShrink says the same of a shrink. Only a plain pool, whose volumes have no number of copies, uses the trash.
const afterShrink = (v: Volume): string =>
	users(v) +
	(v.copies || v.snapshot
		? "This cannot be undone. Take a snapshot first if you may need that part."
		: `${restorable} But a pool at its limit of volumes, or whose journal is full of snapshots, keeps no copy: then this cannot be undone.`)

export const resize = (v: Volume) =>
	dialog({
		title: `Resize ${v.name}`,
		yes: "Resize",
		values: {size: v.size, shrink: false},
		body: f => (
			<>
				{f.size("size", "Size", 4096, {required: true})}
				{f.values.size < v.size && (
					<>
						{f.check("shrink", "Cut off the end of the volume")}
						<Hint>{afterShrink(v)}</Hint>
					</>
				)}
			</>
		),
		submit({size: bytes, shrink}) {
			if (bytes < v.size && !shrink)
				throw new Error(`That is less than its ${size(v.size)}. Confirm that its end is cut off.`)
			return (
				bytes !== v.size &&
				api("PATCH /v1/volumes/{pool}/{volume}", {...inPool(v.name), body: {size: bytes}, version: v.version})
			)
		},
	})

const remove = (v: Volume) =>
	warn(`Delete ${v.name}?`, aftermath(v), "Delete", () =>
		api("DELETE /v1/volumes/{pool}/{volume}", {...inPool(v.name), version: v.version}),
	)

const rename = (v: Volume) =>
	dialog({
		title: `Rename ${v.name}`,
		yes: "Rename",
		values: {name: inPool(v.name).volume},
		body: f =>
			f.text("name", "Name", {
				...asName,
				help: v["used-by"] && `VMs that get the new name: ${v["used-by"].join(", ")}.`,
			}),
		async submit(body) {
			const {name, notes = []} = await api("POST /v1/volumes/{pool}/{volume}/rename", {
				...inPool(v.name),
				body,
				version: v.version,
			})
			say(`${[`${v.name} is ${name} now`, ...notes].join("; ")}.`)
		},
	})

const setCopies = (v: Volume) =>
	dialog({
		title: `Copies of ${v.name}`,
		yes: "Change",
		values: {copies: String(v.copies)},
		body: f => copiesField(f),
		submit: ({copies}) =>
			api("PUT /v1/volumes/{pool}/{volume}/copies", {...inPool(v.name), body: {copies: +copies}, version: any}),
	})

const makeTemplate = (v: Volume) =>
	warn(
		`Make ${v.name} a template?`,
		"It becomes read-only, and can have linked clones. This cannot be undone." +
			(v["used-by"] ? ` VMs that use it, and cannot start if they write to it: ${v["used-by"].join(", ")}.` : ""),
		"Make it a template",
		() => api("POST /v1/volumes/{pool}/{volume}/template", {...inPool(v.name), version: v.version}),
	)

const clone = (v: Volume, pools: string[]) =>
	dialog({
		title: `Clone ${v.name}`,
		yes: "Clone",
		values: {pool: inPool(v.name).pool, name: "", full: false},
		body: f => (
			<>
				{f.select("pool", "Pool", pools)}
				{f.text("name", "Name", asName)}
				{v.template && (
					<>
						<Hint>In its own pool it gets a linked clone, which takes no time and no space.</Hint>
						{f.check("full", "Copy all data instead")}
					</>
				)}
			</>
		),
		async submit({pool, name, full}) {
			await decrypting(decrypt =>
				api("POST /v1/volumes/{pool}/{volume}/clone", {
					...inPool(v.name),
					body: {name: `${pool}/${name}`, full, decrypt},
				}),
			)
			say(`${pool}/${name} is being made.`)
		},
	})

const salvage = (v: Volume) =>
	dialog({
		title: `Salvage ${v.name}`,
		yes: "Salvage",
		values: {name: `${inPool(v.name).volume}-salvaged`, unverified: !!v.damaged},
		body: f => (
			<>
				{f.text("name", "Name of the new volume", {
					...asName,
					help: "For when the current copies are lost for good. It is made of a stale copy, and lacks what was written since that fell behind.",
				})}
				{v.damaged && f.check("unverified", "Take a current copy instead, with its damaged blocks as they are")}
			</>
		),
		submit: ({name, unverified}) =>
			api("POST /v1/volumes/{pool}/{volume}/salvage", {
				...inPool(v.name),
				body: {name: `${inPool(v.name).pool}/${name}`, unverified: unverified || undefined},
			}),
	})

async function showDetails({name}: Volume): Promise<void> {
	const v = await api("GET /v1/volumes/{pool}/{volume}/details", inPool(name))
	await inform(
		name,
		<Facts
			list={[
				["Size", `${size(v.size)}, ${size(v.used)} used`],
				["Copies", v.legs.length > 0 && v.legs.map(c => <Copy volume={name} copy={c} />)],
				["Checksums", join(v.checksums, v.damaged && "blocks without a sound copy")],
				["Snapshots", join(...v.snapshots) || "none"],
				["Linked clones", join(...v.clones) || "none"],
			]}
		/>,
	)
}

export function Copies({v}: {v: Volume}) {
	const current = v["current-copies"] ?? 0,
		look = current < (v.copies ?? 0) ? "wrong" : ""
	return v.snapshot || !may("administer") ? (
		<span class={look}>
			{current}/{v.copies}
		</span>
	) : (
		<Button
			look={`quiet ${look}`}
			label={`Copies of ${v.name}`}
			title="Change the number of copies"
			run={() => setCopies(v)}
		>
			{current}/{v.copies}
		</Button>
	)
}

// Actions has the buttons of a volume. pools are the ones that can take a clone.
export function Actions({v, pools}: {v: Volume; pools: string[]}) {
	const free = !v["in-use"] && !v.restoring
	return (
		<Buttons>
			{!!v.copies && (
				<Button label={`Details of ${v.name}`} run={() => showDetails(v)}>
					Details
				</Button>
			)}
			{!v.snapshot && (v.damaged || (v["current-copies"] ?? 0) < (v.copies ?? 0)) && (
				<Admin run={() => salvage(v)}>Salvage</Admin>
			)}
			{!v.snapshot && !v.template && !v.swap && !v.restoring && inPool(v.name).volume !== "cluster-log" && (
				<Admin label={`Resize ${v.name}`} run={() => resize(v)}>
					Resize
				</Admin>
			)}
			{may("administer") && (free || v.template) && (
				<a
					class="button"
					href={url("GET /v1/volumes/{pool}/{volume}/content", inPool(v.name))}
					download={`${v.name.replace("/", "-")}.img`}
				>
					Download
				</a>
			)}
			{(free || v.template) && (
				<Admin label={`Clone ${v.name}`} run={() => clone(v, pools)}>
					Clone
				</Admin>
			)}
			{!!v.copies && free && !v.snapshot && !v.template && !v.base && (
				<Admin label={`Make ${v.name} a template`} run={() => makeTemplate(v)}>
					Make a template
				</Admin>
			)}
			{free && !v.snapshot && (
				<Admin label={`Rename ${v.name}`} run={() => rename(v)}>
					Rename
				</Admin>
			)}
			{(free || (v.restoring && !v["used-by"])) && (
				<Admin label={`Delete ${v.name}`} run={() => remove(v)}>
					Delete
				</Admin>
			)}
		</Buttons>
	)
}
