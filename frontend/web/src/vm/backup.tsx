// The dialogs that back a VM up, and that restore one from a file on this PC.
import {any, api, finished, pause, type Schema, target} from "../api"
import {runOneOf} from "../backup/jobs"
import {join, moment, size, to} from "../format"
import {poll, state} from "../state"
import {tarOf} from "../storage/images"
import {resources} from "../storage/resources"
import {mayPass} from "../storage/upload"
import {dialog, inform} from "../ui/dialog"
import {asName} from "../ui/form"
import {useEvents} from "../ui/hooks"
import {say} from "../ui/notes"
import {Facts, Hint, Points, Wrong} from "../ui/parts"
import {type Folder, folderOf, manifests, unpack} from "./backupfolder"
import {set, unset} from "./edit"
import {downloadBackup} from "./export"
import {allVMs} from "./inventory"
import {act} from "./power"

// backUp runs a job that takes the VM. Without one, it offers the download.
export async function backUp(vm: Schema["VM"]): Promise<unknown> {
	const jobs = (await api("GET /v1/vms/{name}/backup-status", {name: vm.name})).filter(s => s.job)
	return jobs.length ? runOneOf(vm.name, jobs) : downloadBackup(vm)
}

// Manifest is the part of a backup's description that the dialog shows. The node checks all of it.
interface Manifest {
	name: string
	origin: string
	made: string
	vm: {protection?: object; macs?: string[]; omitted?: string[]; disks?: {size: number}[]}
}

async function describe(folder: Folder, file: string): Promise<Manifest> {
	try {
		const m: Manifest = JSON.parse(await folder.get(file)!.text()).backup
		return {...m, made: moment(m.made), vm: {...m.vm}}
	} catch {
		throw new Error(`${file} is damaged.`)
	}
}

const tries = 20

// feed sends a restore the files that it asks for. After a break it asks again which these are.
async function feed(id: string, node: string, folder: Folder): Promise<void> {
	let turn = 0,
		files: string[] = []
	for (let failed = 0; ;) {
		try {
			;({turn, files} = await api("PATCH /v1/backup-restores/{id}", {
				id,
				node,
				query: {turn},
				body: tarOf(files.flatMap(name => (folder.has(name) ? [[name, folder.get(name)!] as const] : []))),
			}))
			if (!files.length) return
			failed = 0
		} catch (e) {
			if (!mayPass(e) || ++failed > tries) throw e
			await pause(Math.min(10000, 500 * failed))
		}
	}
}

function Progress({id}: {id: string}) {
	useEvents("task")
	const t = state.tasks.get(id)
	return t?.state === "running" && t.total ? (
		<p class="used">
			<progress max={t.total} value={t.done} />
			{size(t.done)} of {size(t.total)} restored
		</p>
	) : null
}

export async function restore(): Promise<void> {
	const r = await resources(),
		{node} = target
	let name = "",
		notes = "",
		task = "",
		reading = 0
	const done = await dialog({
		title: `Restore a VM on ${state.node?.name}`,
		yes: "Restore",
		values: {
			source: "file",
			chosen: [] as File[],
			folder: null as Folder | null,
			problem: "",
			file: "",
			about: null as Manifest | null,
			name: "",
			newIdentity: false,
			pool: "",
			network: "",
			protect: false,
			start: false,
			autostart: false,
			task: "",
		},
		body(f) {
			const {source, folder, about, problem} = f.values
			// choose shows a backup of a folder, or its first.
			const choose = async (open: () => Folder | Promise<Folder>, what: string, file?: string) => {
				const mine = ++reading
				const set: typeof f.set = change => {
					if (mine === reading) f.set(change)
				}
				set({about: null, problem: "", ...(!file && {folder: null})})
				try {
					const folder = await open()
					file ??= manifests(folder)[0]
					if (!file) throw new Error(`${what} has no backup of a VM.`)
					set({folder, file})
					const about = await describe(folder, file)
					const taken = allVMs().map(vm => vm.name)
					let name = about.name
					for (let n = 2; taken.includes(name); n++) name = `${about.name}-${n}`
					set({about, name, newIdentity: name !== about.name, protect: !!state.cluster && !!about.vm.protection})
				} catch (e) {
					set({problem: (e as Error).message})
				}
			}
			return (
				<>
					{f.select(
						"source",
						"Restore from",
						[
							["file", "A file made by Back up"],
							["folder", "A folder of ringoctl backup"],
						],
						{onChange: () => f.set({chosen: [], folder: null, about: null, problem: ""})},
					)}
					<div key={source}>
						{source === "file"
							? f.files("chosen", "File", {
									field: "manifest",
									onChange: ([file]) => file && choose(() => unpack(file), file.name),
								})
							: f.files("chosen", "Folder", {
									field: "manifest",
									folder: true,
									onChange: files => choose(() => folderOf(files), "The folder"),
								})}
					</div>
					{folder &&
						manifests(folder).length > 1 &&
						f.select(
							"file",
							"Backup",
							manifests(folder).map(m => [m, m.slice("backups/".length, -".json".length)]),
							{onChange: file => choose(() => folder, "", file)},
						)}
					<Wrong>{problem}</Wrong>
					{!about ? (
						!problem && f.values.chosen.length > 0 && <Hint>Reading…</Hint>
					) : (
						<>
							<Facts
								list={[
									["Backup", `${about.name} of ${about.origin}, ${about.made}`],
									["Disks", join(...(about.vm.disks?.map(d => size(d.size)) ?? []))],
									["Not included", about.vm.omitted?.join("; ")],
								]}
							/>
							<div onInput={e => f.set({newIdentity: (e.target as HTMLInputElement).value !== about.name})}>
								{f.text("name", "Name", asName)}
							</div>
							<div class="pair">
								{f.select("pool", "Pool", [["", "As in the backup"], ...r.pools])}
								{about.vm.macs && f.select("network", "Network", [["", "As in the backup"], ...r.networks])}
							</div>
							{f.check("newIdentity", "New UUID and MAC addresses")}
							{state.cluster && f.check("protect", "High availability")}
							{f.check("start", "Start afterwards")}
							{!f.values.protect && f.check("autostart", "Start with the node")}
							<Progress id={f.values.task} />
						</>
					)}
				</>
			)
		},
		async submit(v, f) {
			if (!v.folder || !v.about) throw new Error("Choose a backup first.")
			const {id} = await api("POST /v1/backup-restores", {
				node,
				body: {
					file: v.file,
					manifest: await v.folder.get(v.file)!.text(),
					name: v.name,
					pool: v.pool,
					networks: v.network ? {"": v.network} : {},
					"new-identity": v.newIdentity,
					protect: v.protect,
				},
			})
			task = id
			f.set({task})
			await feed(id, node, v.folder)
			task = ""
			notes =
				(
					await finished(id, node).catch(e =>
						Promise.reject(new Error(`${v.source === "file" ? v.chosen[0]?.name : "The folder"}: ${e.message}`)),
					)
				).result ?? ""
			name = v.name
			if (!v.protect) {
				await api("PATCH /v1/vms/{name}", {
					name,
					version: any,
					body: {edits: v.autostart ? unset("autostart") : [set("autostart", "false")]},
				}).catch(say)
				notes = notes
					.split("\n")
					.filter(note => !note.includes("autostart"))
					.join("\n")
			}
			if (v.start) await act({name, state: "stopped"}, "start").catch(() => {}) // its view shows why
		},
	})
	if (task) await api("DELETE /v1/tasks/{id}", {id: task, node})
	if (!done) return
	location.hash = to("vms", name)
	await poll()
	if (notes) await inform(`${name} is restored`, <Points all={notes.split("\n")} />)
}
