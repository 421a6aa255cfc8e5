// Starting and stopping VMs.
import {any, api, finished, serving} from "../api"
import {isTemplate, type Marked, noQuorum, sentence, statusOf, to} from "../format"
import {isOn, may, poll, state} from "../state"
import {dialog, warn} from "../ui/dialog"
import {say} from "../ui/notes"
import {Button} from "../ui/parts"

export interface Target extends Marked {
	name: string
	node?: string
	reason?: string
	protected?: boolean
	"restart-at"?: string
}

// awaitsStart is true for an HA VM that is off while the cluster wants it to run.
const awaitsStart = (vm: Target): boolean =>
	!!vm.protected && !isOn(vm) && ["waiting", "starting", "start-failed"].includes(statusOf(vm).state)

const table = {
	start: {
		label: "Start",
		route: "POST /v1/vms/{name}/start",
		can: (vm: Target) => !isOn(vm) && vm.state !== "unknown" && !isTemplate(vm) && !vm.reverting,
	},
	resume: {
		label: "Resume",
		route: "POST /v1/vms/{name}/resume",
		// A VM that is paused for lack of quorum continues by itself, and not before its node has a lease.
		can: (vm: Target) => vm.state === "paused" && !vm.reverting && statusOf(vm).reason !== noQuorum,
	},
	shutdown: {
		label: "Shut down",
		route: "POST /v1/vms/{name}/shutdown-and-wait",
		can: (vm: Target) => vm.state === "running" || !!vm["restart-at"],
	},
	reboot: {label: "Reboot", route: "POST /v1/vms/{name}/reboot", can: (vm: Target) => vm.state === "running"},
	hibernate: {label: "Hibernate", route: "POST /v1/vms/{name}/hibernate", can: isOn},
	discard: {
		label: "Discard saved state",
		route: "DELETE /v1/vms/{name}/saved-state",
		can: (vm: Target) => vm.reason === "hibernated" || !!vm.hibernated, // also if it has failed to resume
		risk: "Its next start is a boot as after a power cut: the guest may lose data.",
	},
	pause: {label: "Pause", route: "POST /v1/vms/{name}/pause", can: (vm: Target) => vm.state === "running"},
	stop: {
		label: "Stop",
		route: "POST /v1/vms/{name}/stop",
		can: (vm: Target) => isOn(vm) || vm.state === "crashed" || awaitsStart(vm),
		risk: "It is as if the power cable were pulled: the guest may lose data.",
	},
	reset: {
		label: "Reset",
		route: "POST /v1/vms/{name}/reset",
		can: isOn,
		risk: "The guest starts again without shutting down, and may lose data.",
	},
	nmi: {
		label: "Send NMI",
		route: "POST /v1/vms/{name}/nmi",
		can: (vm: Target) => vm.state === "running",
		risk: "Most guests take it as a hardware fault, write a crash dump if they are set up for it, and restart.",
	},
} as const

export type Action = keyof typeof table
export const actions: Record<Action, {label: string; can(vm: Target): boolean; risk?: string}> = table

// nodeOf is the node to ask about a VM; nothing: the one that is shown.
export const nodeOf = (vm: {node?: string}): string | undefined =>
	vm.node && vm.node !== state.node?.name ? vm.node : undefined

// act applies an action to a VM, whatever its current version. If the action
// starts a task, act waits for it, and returns its result.
export async function act(vm: Target, action: Action, force = false): Promise<string | undefined> {
	const which = {name: vm.name, node: nodeOf(vm), version: any}
	if (action === "shutdown" || action === "reboot")
		return (await finished((await api(table[action].route, {...which, body: {force}})).id, which.node)).result
	if (action === "hibernate") await finished((await api(table[action].route, which)).id, which.node)
	else await api(table[action].route, which)
	return undefined
}

// shutDown asks for confirmation. The dialog closes at once, because a guest
// may take minutes to shut down.
const shutDown = (vm: Target, action: "shutdown" | "reboot") =>
	dialog({
		title: `${table[action].label} ${vm.name}?`,
		yes: table[action].label,
		values: {force: false},
		body: f => (
			<>
				<p>
					{action === "reboot"
						? "The guest shuts down, and starts again with its pending changes."
						: "The guest is asked to shut down."}
				</p>
				{f.check("force", "Stop it if it has not shut down after its shutdown timeout; it may lose data")}
			</>
		),
		submit({force}) {
			say(`Waiting for ${vm.name} to shut down.`)
			void act(vm, action, force)
				.then(
					result => say(`${vm.name} ${action === "reboot" ? "has rebooted" : "is off"}${result ? `: ${result}` : ""}.`),
					say,
				)
				.then(() => state.cluster && poll())
				.catch(() => {})
		},
	})

// start leaves a failure to the VM's own view, if that is open and shows it.
export async function start(vm: Target): Promise<void> {
	try {
		await act(vm, "start")
	} catch (e) {
		const {failure} = await api("GET /v1/vms/{name}", {name: vm.name, node: nodeOf(vm)}).catch(() => ({
			failure: undefined,
		}))
		if (!failure || !(e as Error).message.toLowerCase().includes(failure.toLowerCase())) throw e
		if (!`${location.hash}/`.startsWith(`${to("vms", vm.name)}/`))
			throw new Error(`${vm.name} did not start. ${sentence(failure)}.`)
	} finally {
		if (state.cluster) await poll()
	}
}

// stopWaiting stops an HA VM that has no node, or a lost one. Any member can do that.
export async function stopWaiting({name}: {name: string}): Promise<void> {
	await warn(
		`Stop ${name}?`,
		"The cluster no longer tries to start it. If it runs by now, it is powered off, and the guest may lose data.",
		"Stop",
		() => api("POST /v1/vms/{name}/stop", {name, node: serving, version: any}),
	)
	await poll()
}

export async function confirmAndAct(vm: Target, action: Action): Promise<void> {
	const {label, risk} = actions[action]
	if (action === "start") return start(vm)
	if (action === "stop" && awaitsStart(vm)) return stopWaiting(vm)
	if (action === "shutdown" || action === "reboot") return void (await shutDown(vm, action))
	await (risk
		? warn(`${label}${action === "nmi" ? " to" : action === "discard" ? " of" : ""} ${vm.name}?`, risk, label, () =>
				act(vm, action),
			)
		: act(vm, action))
	if (state.cluster) await poll()
}

const bootTargets = [
	["cdrom", "CD drive"],
	["disk", "Disk"],
	["network", "Network"],
	["setup", "UEFI setup"],
] as const

export const bootOnce = (vm: Target) =>
	dialog({
		title: `Start ${vm.name} from`,
		yes: "Start",
		values: {from: "cdrom" as (typeof bootTargets)[number][0]},
		body: f => f.select("from", "Boot from", bootTargets, {help: "For this start only; the boot order stays."}),
		async submit(body) {
			await api("POST /v1/vms/{name}/boot", {name: vm.name, node: nodeOf(vm), version: any, body})
			if (state.cluster) await poll()
		},
	})

// Power has a button for each of some actions that the VM's state allows.
export const Power = ({vm, only}: {vm: Target; only: Action[]}) => (
	<>
		{may("power") &&
			only
				.filter(a => actions[a].can(vm))
				.map(a => (
					<Button key={a} look={a === "start" || a === "resume" ? "main" : undefined} run={() => confirmAndAct(vm, a)}>
						{actions[a].label}
					</Button>
				))}
	</>
)
