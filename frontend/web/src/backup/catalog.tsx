// The backups on a target, and what can be done with one.
import {useState} from "preact/hooks"
import {api, finished, type Schema} from "../api"
import {join, moment, size} from "../format"
import {here} from "../route"
import {changed, state} from "../state"
import {resources} from "../storage/resources"
import {dialog, inform} from "../ui/dialog"
import {asName} from "../ui/form"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {Await, Button, Buttons, Head, Hint, Search, Table} from "../ui/parts"
import {allVMs} from "../vm/inventory"
import {browseFiles, onTarget} from "./files"
import {settings} from "./jobs"

type Backup = Schema["Backup"]

// A renamed VM's backups stay filed under its former name.
const homeOf = (b: Backup) => b.id.slice(0, b.id.indexOf("/"))
const originalOf = (b: Backup) => allVMs().find(v => v.vmID && v.vmID === b["vm-id"])
const nameOf = (b: Backup) => originalOf(b)?.name ?? b.vm ?? homeOf(b)
const titleOf = (b: Backup) => `${nameOf(b)} of ${moment(b.made)}`
const nodeOf = (vm: string) => allVMs().find(v => v.name === vm)?.node || undefined
const shownMember = () => (state.cluster ? state.node?.name : undefined)

// report shows the result of a task that goes on without its dialog.
const report = (title: string, task: Schema["Task"], node?: string) =>
	void finished(task.id, node).then(
		t =>
			inform(
				title,
				<ul>
					{t.result?.split("\n").map(line => (
						<li>{line}</li>
					))}
				</ul>,
			),
		say,
	)

async function restore(target: string, b: Backup): Promise<void> {
	const r = await resources(),
		exists = (name: string) => allVMs().some(v => v.name === name && (v.protected || v.state !== "unknown"))
	await dialog({
		title: `Restore ${titleOf(b)}`,
		yes: "Restore",
		values: {
			name: nameOf(b),
			pool: "",
			network: "",
			"new-identity": false,
			replace: false,
			"discard-tpm": false,
			local: false,
			live: false,
		},
		body: f => (
			<>
				<div onInput={e => f.set({"new-identity": (e.target as HTMLInputElement).value !== nameOf(b), replace: false})}>
					{f.text("name", "Name", asName)}
				</div>
				{exists(f.values.name) ? (
					<>
						{f.check("replace", `Replace the VM ${f.values.name}`)}
						<Hint>
							The name is taken: replace that VM, or choose another. It must be stopped, and those of its volumes that
							the backup replaces go to the trash.
						</Hint>
					</>
				) : (
					<Hint>
						The VM is made on {state.node?.name}
						{f.values.live ? "" : ", and is not started"}. With another name, UUID or origin it does not start with the
						node; otherwise that is as in the backup.
					</Hint>
				)}
				{f.values.replace && f.check("discard-tpm", "Discard its TPM for good, if the backup has another or none")}
				<div class="pair">
					{f.select("pool", "Pool", [["", "As in the backup"], ...r.pools])}
					{f.select("network", "Network", [["", "As in the backup"], ...r.networks])}
				</div>
				{f.check("new-identity", "New UUID and MAC addresses")}
				{state.cluster && !f.values.replace && f.check("local", "Without high availability, even if it had it")}
				{f.check("live", "Start it at once, and fetch its disks while it runs")}
				{f.values.live && (
					<Hint>
						Until all data has come, the VM needs the target, and cannot have snapshots, backups, migrations or high
						availability.
					</Hint>
				)}
			</>
		),
		async submit({network, ...v}) {
			const node = v.replace ? nodeOf(v.name) : shownMember()
			const body = {
				...v,
				"discard-tpm": (v.replace && v["discard-tpm"]) || undefined,
				// Under the VM's own name, an empty box asks for nothing, and the node avoids a twin.
				"new-identity": v["new-identity"] || (v.name === nameOf(b) ? undefined : false),
				live: v.live || undefined, // a node of release 0.4 refuses the field
				backup: b.id,
				networks: network ? {"": network} : undefined,
			}
			report(
				v.live ? `${v.name} runs, and is being restored` : `${v.name} is restored`,
				await api("POST /v1/backup-targets/{name}/restores", {name: target, node, body}),
				node,
			)
		},
	})
}

async function restoreDisk(target: string, b: Backup): Promise<void> {
	const r = await resources(),
		vm = nameOf(b)
	await dialog({
		title: `Restore a disk of ${titleOf(b)}`,
		yes: "Restore",
		values: {disk: String(b.disks[0]?.number), pool: "", replace: false},
		body: f => (
			<>
				<div class="pair">
					{f.select(
						"disk",
						"Disk",
						b.disks.map(d => [String(d.number), `${d.number}: ${d.source}, ${size(d.size)}`]),
					)}
					{f.select("pool", "Pool", [["", "As in the backup"], ...r.pools])}
				</div>
				{allVMs().some(v => v.name === vm) && f.check("replace", `Replace that disk of the VM ${vm}`)}
				<Hint>
					{f.values.replace
						? "The VM must be stopped. The old volume goes to the trash, and its other disks stay as they are."
						: "The disk becomes a new volume, and no VM is changed."}
				</Hint>
			</>
		),
		async submit({disk, ...v}) {
			const request = {
				name: target,
				node: v.replace ? nodeOf(vm) : shownMember(),
				body: {...v, backup: b.id, disks: [+disk]},
			}
			const {volumes} = await api("POST /v1/backup-targets/{name}/restore-plans", request)
			report(
				`The disk is restored as ${volumes[0]}`,
				await api("POST /v1/backup-targets/{name}/restores", request),
				request.node,
			)
		},
	})
}

async function verify(target: string, backup: string, reload: () => void): Promise<void> {
	const task = await api("POST /v1/backup-targets/{name}/verifications", {name: target, body: {backup}})
	say(`${backup} is being read back.`)
	void finished(task.id)
		.then(t => say(t.result ?? ""), say)
		.finally(reload)
}

const pathOf = (target: string, b: Backup) => ({name: target, vm: homeOf(b), time: b.id.slice(homeOf(b).length + 1)})
const keep = (target: string, b: Backup) =>
	api("PATCH /v1/backup-targets/{name}/backups/{vm}/{time}", {...pathOf(target, b), body: {kept: !b.kept}})

const editNotes = (target: string, b: Backup) =>
	dialog({
		title: `Notes of ${titleOf(b)}`,
		yes: "Save",
		values: {notes: b.notes ?? ""},
		body: f => f.area("notes", "Notes", 4),
		submit: body => api("PUT /v1/backup-targets/{name}/backups/{vm}/{time}/notes", {...pathOf(target, b), body}),
	})

async function test(target: string, b: Backup): Promise<void> {
	const r = await resources(),
		node = shownMember()
	await dialog({
		title: `Test ${titleOf(b)}`,
		yes: "Test",
		values: {pool: "", keep: false},
		body: f => (
			<>
				<p>
					{state.node?.name} restores a copy, boots it without a network until its guest agent answers, and deletes it.
				</p>
				{f.select("pool", "Pool", [["", "As in the backup"], ...r.pools])}
				{f.check("keep", "Leave the copy running")}
			</>
		),
		submit: async v =>
			report(
				`The backup ${titleOf(b)} has passed`,
				await api("POST /v1/backup-targets/{name}/tests", {name: target, node, body: {...v, backup: b.id}}),
				node,
			),
	})
}

const attach = (target: string, b: Backup) =>
	dialog({
		title: `Attach the disks of ${titleOf(b)}`,
		yes: "Attach",
		values: {vm: allVMs().some(v => v.name === nameOf(b)) ? nameOf(b) : ""},
		body: f => (
			<>
				<p>The VM gets them read-only, so that you can copy files from them.</p>
				{f.select(
					"vm",
					"To the VM",
					allVMs().map(v => v.name),
					{required: true},
				)}
			</>
		),
		async submit({vm}) {
			const {pending} = await api("POST /v1/vms/{name}/backup-disks", {
				name: vm,
				node: nodeOf(vm),
				body: {target, backup: b.id},
			})
			changed("edited")
			say(`${vm} ${pending ? "gets the disks at its next start" : "has the disks"}.`)
		},
	})

const remove = (target: string, b: Backup) =>
	dialog({
		title: `Delete the backup ${b.id}?`,
		yes: "Delete",
		danger: true,
		values: {breakHolds: false},
		body: f => (
			<>
				<p>The other backups stay whole.</p>
				{f.check("breakHolds", "Delete it although it is held by a node that is gone")}
				{f.values.breakHolds && <Hint>A VM that such a node is restoring from it is lost.</Hint>}
			</>
		),
		async submit({breakHolds}) {
			const query = {"break-holds": breakHolds || undefined}
			const task = await api("DELETE /v1/backup-targets/{name}/backups/{vm}/{time}", {...pathOf(target, b), query})
			await finished(task.id)
		},
	})

// Backups lists a VM's backups on a target, the newest first. It reloads them
// when newest changes. With the VM's ID, it leaves out the backups of other VMs of that name.
export function Backups({target, vm, id, newest}: {target: string; vm: string; id?: string; newest?: string}) {
	const isOwn = (b: Backup) => !id || b.error || b["vm-id"] === id
	const backups = useLoad(() => api("GET /v1/backup-targets/{name}/backups/{vm}", {name: target, vm}), [newest])
	return (
		<Await from={backups}>
			{all => (
				<Table
					head={["Made", "Notes", "By", "Disks", "Added", "Not included", "State", ""]}
					none="No backups"
					rows={all
						.filter(isOwn)
						.reverse()
						.map(b => [
							b.error ? b.id : <time>{moment(b.made)}</time>,
							<span class="long">{b.notes}</span>,
							b.origin,
							join(...b.disks.map(d => size(d.size))),
							size(b.disks.reduce((sum, d) => sum + d.stored, 0)),
							<span class={b.error ? "long wrong" : "long"}>{b.error ?? b.omitted?.join("; ")}</span>,
							<>
								{b.vm && b.vm !== vm && `as ${b.vm}`} {b.kept && "kept"}{" "}
								{b.damage && <span class="long wrong">{b.damage}</span>}
							</>,
							<Buttons>
								{!b.error && vm !== settings && (
									<>
										<Button label={`Restore ${b.id}`} run={() => restore(target, b)}>
											Restore
										</Button>
										<Button
											label={`Restore a disk of ${b.id}`}
											disabled={!b.disks.length}
											run={() => restoreDisk(target, b)}
										>
											One disk
										</Button>
										<Button
											label={`Browse the files of ${b.id}`}
											disabled={!b.disks.length}
											run={() => browseFiles(titleOf(b), onTarget(target, b.id))}
										>
											Browse files
										</Button>
										<Button label={`Verify ${b.id}`} run={() => verify(target, b.id, backups.reload)}>
											Verify
										</Button>
										<Button label={`Test ${b.id}`} run={() => test(target, b)}>
											Test
										</Button>
										<Button label={`Attach ${b.id}`} disabled={!b.disks.length} run={() => attach(target, b)}>
											Attach
										</Button>
									</>
								)}
								{!b.error && (
									<Button label={`Edit the notes of ${b.id}`} run={() => editNotes(target, b).then(backups.reload)}>
										Notes
									</Button>
								)}
								{(!b.error || b.kept) && (
									<Button
										label={`${b.kept ? "Release" : "Keep"} ${b.id}`}
										run={() => keep(target, b).then(backups.reload)}
									>
										{b.kept ? "Release" : "Keep"}
									</Button>
								)}
								<Button label={`Delete ${b.id}`} disabled={b.kept} run={() => remove(target, b).then(backups.reload)}>
									Delete
								</Button>
							</Buttons>,
						])}
				/>
			)}
		</Await>
	)
}

// Catalog lists the VMs that have backups on a target, including VMs that no
// longer exist.
export function Catalog({target}: {target: string}) {
	const [wanted, setWanted] = useState("")
	const names = useLoad(() => api("GET /v1/backup-targets/{name}/backups", {name: target}))
	return (
		<>
			<Head title={`Backups on ${target}`}>
				<Search label="Find a VM" value={wanted} set={setWanted} />
			</Head>
			<section>
				<Await from={names}>
					{all => (
						<Table
							head={["VM", "Backups", "Newest"]}
							none="No backups"
							rows={all
								.filter(x => [x.name, ...(x.renamed ?? [])].join(" ").toLowerCase().includes(wanted.toLowerCase()))
								.map(x => [
									<>
										<a href={here("backups", target, x.name)}>{x.name === settings ? "The settings" : x.name}</a>
										{x.renamed && `, later ${x.renamed.join(", ")}`}
									</>,
									<>
										{x.backups} {!!x.damaged && <span class="wrong">{x.damaged} damaged</span>}
									</>,
									x.made && <time>{moment(x.made)}</time>,
								])}
						/>
					)}
				</Await>
			</section>
		</>
	)
}
