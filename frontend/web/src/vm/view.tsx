// One VM: its state, its actions, and its tabs.
import {useEffect} from "preact/hooks"
import {api, hasStatus, type Schema, url} from "../api"
import {browseOwn} from "../backup/files"
import {VMBackups} from "../backup/view"
import {isTemplate, sentence, span, statusOf, to} from "../format"
import {VMLog} from "../node/log"
import {VMTasks} from "../shell/tasks"
import {isOn, latest, may, seesNode, state, visit} from "../state"
import {useEvents, useLoad, useOwnLoads} from "../ui/hooks"
import {say} from "../ui/notes"
import {Admin, Await, Button, Buttons, Head, Menu, Mount, Owner, Status, Tags, Wrong} from "../ui/parts"
import {clone, convert, remove, rename} from "./actions"
import {backUp} from "./backup"
import {loadXterm, terminal} from "./console"
import {createVM} from "./create"
import {GuestActions} from "./guest"
import {CloudInit, Hardware, Options, Pending, YAML} from "./hardware"
import {LostVM} from "./lost"
import {canMigrate, migrate, moveStorage, offHA} from "./migrate"
import {Overview} from "./overview"
import {createOwn, restoreInPlace} from "./owner"
import {bootOnce, Power} from "./power"
import {Placement, protect, unprotect} from "./protection"
import {hasScreen, Screen} from "./screen"
import {Snapshots} from "./snapshots"

const tabs = {
	overview: "Overview",
	screen: "Screen",
	console: "Serial console",
	hardware: "Hardware",
	"cloud-init": "Cloud-init",
	options: "Options",
	snapshots: "Snapshots",
	backups: "Backups",
	tasks: "Tasks",
	log: "Log",
	yaml: "YAML",
}

function Actions({vm}: {vm: Schema["VM"]}) {
	const stopped = !isOn(vm),
		whyNot = stopped ? undefined : "The VM must be stopped."
	const undeletable = !!(vm.next ?? vm.definition)["delete-protection"]
	return (
		<Buttons>
			<Power vm={vm} only={["start", "resume", "shutdown", "reboot", "stop"]} />
			{state.cluster && (
				<Admin disabled={!canMigrate(vm)} title={canMigrate(vm) ? undefined : offHA} run={() => migrate(vm)}>
					Migrate
				</Admin>
			)}
			{isTemplate(vm) && (
				<Owner look="main" run={() => (may("administer") ? createVM : createOwn)(vm.name)}>
					New VM from template
				</Owner>
			)}
			<Admin run={() => backUp(vm)}>Back up</Admin>
			{may("operate") && (
				<Menu label="More">
					{stopped && vm.definition.firmware && !vm.hibernated && <Button run={() => bootOnce(vm)}>Start from…</Button>}
					<Power vm={vm} only={["pause", "hibernate", "discard", "reset", "nmi"]} />
					{!stopped && hasScreen(vm.definition.machine) && (
						<a class="button" href={url("GET /v1/vms/{name}/screenshot", {name: vm.name})} download={`${vm.name}.png`}>
							Screenshot
						</a>
					)}
					{!state.cluster && <Admin run={() => migrate(vm)}>Migrate to another server</Admin>}
					<GuestActions vm={vm} />
					<Admin run={() => moveStorage(vm)}>Move storage</Admin>
					<Admin run={() => clone(vm)}>Clone</Admin>
					<Admin disabled={!stopped} title={whyNot} run={() => convert(vm)}>
						{isTemplate(vm) ? "Convert to VM" : "Convert to template"}
					</Admin>
					<Admin run={() => rename(vm)}>Rename</Admin>
					{state.cluster && (
						<Admin run={() => (vm.protected ? unprotect : protect)(vm)}>
							{vm.protected ? "Unprotect (HA)" : "Protect (HA)"}
						</Admin>
					)}
					<Owner disabled={!stopped} title={whyNot} run={() => restoreInPlace(vm)}>
						Restore a backup
					</Owner>
					<Owner run={() => browseOwn(vm.name)}>Browse a backup</Owner>
					<Owner
						disabled={!stopped || undeletable}
						title={undeletable ? "Delete protection is on; see Options." : whyNot}
						run={() => remove(vm)}
					>
						Delete
					</Owner>
				</Menu>
			)}
		</Buttons>
	)
}

const Console = ({name}: {name: string}) => (
	<Await from={useLoad(loadXterm)}>{xterm => <Mount look="fills" make={() => terminal(name, xterm)} />}</Await>
)

export function VMView({name, tab = "overview"}: {name: string; tab?: string}) {
	useEvents("vm", "gone", "load", "polled")
	useOwnLoads([name])
	const live = state.vms.get(name)
	// An HA VM that is on no node has no events.
	const details = useLoad(
		() => api("GET /v1/vms/{name}", {name}),
		[live?.version, live?.state, useEvents("edited", "polled")],
	)
	const elsewhere =
		live || !state.connected
			? []
			: (state.cluster?.vms.filter(
					vm => vm.name === name && vm.node && vm.node !== state.node?.name && vm.state !== "unknown",
				) ?? [])
	// The screen follows a migration by itself, so that it can stay in full screen.
	const follow = elsewhere.length === 1 && tab !== "screen" && elsewhere[0]?.node
	useEffect(() => {
		if (follow) visit(follow)
	}, [follow])
	const absent = hasStatus(details.error, 404) || hasStatus(details.error, 403)
	const vm = live ?? (absent && tab !== "screen" ? undefined : details.data)
	const lost = !live && state.cluster?.vms.find(vm => vm.name === name && vm.state === "unknown")
	if (lost) return <LostVM key={name} vm={lost} />
	if (!vm)
		return (
			<>
				<Head title={name} />
				{absent ? (
					<p>
						There is no VM of this name. <a href={to("vms")}>All VMs</a>
					</p>
				) : (
					<Wrong>{details.error?.message}</Wrong>
				)}
			</>
		)
	const deleted = () => {
		say(`${name} was deleted.`)
		location.hash = to("vms")
	}
	const uptime = live ? (Date.now() - live.since) / 1000 : vm.uptime
	const status = statusOf(vm)
	const failed = status.state === "start-failed" // the reason then has a paragraph of its own
	const offered = (id: string) => (id === "screen" ? hasScreen(vm.definition.machine) : id !== "log" || seesNode())
	return (
		<>
			<div class="top">
				<Head title={name}>
					<Status vm={vm} />
					<span class="hint">
						{[!failed && status.reason, isOn(vm) && `up ${span(uptime)}`, vm.protected && "HA VM"]
							.filter(Boolean)
							.join(" · ")}
					</span>
					<span>
						<Tags tags={latest(vm).tags} />
					</span>
					<Actions vm={vm} />
				</Head>
				<div class="tabs">
					{Object.entries(tabs)
						.filter(([id]) => offered(id))
						.map(([id, label]) => (
							<a
								href={id === "overview" ? to("vms", name) : to("vms", name, id)}
								aria-current={id === tab ? "page" : undefined}
							>
								{label}
							</a>
						))}
				</div>
			</div>
			{failed && (
				<p class="failure" role="alert">
					<b>The last start failed.</b> {sentence(status.reason ?? "")}.
					{vm["restart-at"] && " The node will try again."}
				</p>
			)}
			{tab === "screen" ? (
				<Mount key={tab} look="fills" make={() => new Screen(name, deleted)} />
			) : tab === "console" ? (
				<Console name={name} />
			) : tab === "tasks" ? (
				<VMTasks vm={vm} />
			) : tab === "log" ? (
				<VMLog vm={vm} />
			) : (
				<>
					<Pending vm={vm} />
					{tab === "hardware" ? (
						<Hardware vm={vm} />
					) : tab === "cloud-init" ? (
						<CloudInit vm={vm} />
					) : tab === "options" ? (
						<>
							<Options vm={vm} />
							{vm.protected && <Placement name={name} />}
						</>
					) : tab === "snapshots" ? (
						<Snapshots vm={vm} />
					) : tab === "backups" ? (
						<VMBackups vm={vm} />
					) : tab === "yaml" ? (
						<YAML vm={vm} />
					) : (
						<Overview vm={vm} details={details.data} />
					)}
				</>
			)}
		</>
	)
}
