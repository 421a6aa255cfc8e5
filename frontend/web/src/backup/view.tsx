// The backups that the nodes make: of all VMs, and of one.
import {useState} from "preact/hooks"
import {api, type Schema} from "../api"
import {here} from "../route"
import {changed, latest, may} from "../state"
import {useEvents, useLoad} from "../ui/hooks"
import {Admin, Await, Entitled, Head, Hint, Search, Section} from "../ui/parts"
import {Backups, Catalog} from "./catalog"
import {Checkpoints} from "./checkpoints"
import {browseOwn} from "./files"
import {isBad, Jobs, StatusTable, settings} from "./jobs"
import {Targets} from "./targets"

const refresh = 3000

function Summary() {
	const [wanted, setWanted] = useState("")
	const targets = useLoad(() => api("GET /v1/backup-targets")),
		jobs = useLoad(() => api("GET /v1/backup-jobs"))
	const status = useLoad(() => api("GET /v1/backup-status", {query: {uncovered: true}}), [useEvents("task")], refresh)
	return (
		<>
			<Head title="Backups" />
			<Targets targets={targets} />
			<Jobs
				jobs={jobs}
				targets={targets.data}
				changed={() => {
					jobs.reload()
					status.reload()
				}}
			/>
			<Section title="Last backups" actions={<Search label="Find a VM or a state" value={wanted} set={setWanted} />}>
				<Await from={status}>
					{all => (
						<StatusTable
							none="No backups"
							changed={status.reload}
							all={all
								.filter(s => `${s.vm} ${s.job} ${s.state}`.toLowerCase().includes(wanted.toLowerCase()))
								.sort((a, b) => +isBad(b) - +isBad(a))}
						/>
					)}
				</Await>
			</Section>
		</>
	)
}

export function BackupsView({path: [target, vm]}: {path: string[]}) {
	if (!target) return <Summary />
	if (!vm) return <Catalog key={target} target={target} />
	return (
		<>
			<Head title={`Backups of ${vm === settings ? "the settings" : vm}`}>
				<a href={here("backups", target)}>All on {target}</a>
			</Head>
			{vm === settings && <Hint>ringoctl backup restore URL _settings --into FOLDER writes them as files.</Hint>}
			<section>
				<Backups key={`${target}/${vm}`} target={target} vm={vm} />
			</section>
		</>
	)
}

// VMBackups is a tab of a VM.
export function VMBackups({vm}: {vm: Schema["VM"]}) {
	const {name} = vm
	const status = useLoad(() => api("GET /v1/vms/{name}/backup-status", {name}), [useEvents("task")], refresh)
	const targets = useLoad(async () => (may("administer") ? api("GET /v1/backup-targets") : []))
	const attached = latest(vm).disks?.filter(d => d.backup) ?? []
	return (
		<>
			<Section
				title="Jobs"
				actions={
					!may("administer") && (
						<Entitled to="restore" run={() => browseOwn(name)}>
							Browse a backup
						</Entitled>
					)
				}
			>
				<Await from={status}>
					{all => <StatusTable all={all} none="No job backs this VM up." changed={status.reload} />}
				</Await>
			</Section>
			<Checkpoints vm={vm} />
			{attached.length > 0 && (
				<Section
					title="Attached disks"
					actions={
						<Admin run={() => api("DELETE /v1/vms/{name}/backup-disks", {name}).then(() => changed("edited"))}>
							Detach
						</Admin>
					}
				>
					<ul>
						{attached.map(d => (
							<li>{d.backup}</li>
						))}
					</ul>
				</Section>
			)}
			{status.data &&
				targets.data?.map(t => (
					<Section key={t.name} title={`Backups on ${t.name}`}>
						<Backups
							target={t.name!}
							vm={name}
							id={vm.id}
							newest={status.data
								?.filter(s => s.target === t.name)
								.map(s => `${s.last} ${s.damaged}`)
								.join()}
						/>
					</Section>
				))}
		</>
	)
}
