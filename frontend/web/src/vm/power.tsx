// Starting and stopping VMs.
import {any, api} from "../api"
import {sentence, to} from "../format"
import {isOn, may, poll, state} from "../state"
import {warn} from "../ui/dialog"
import {Button} from "../ui/parts"

export interface Target {
	name: string
	state: string
	node?: string
	"restart-at"?: string
}

const table = {
	start: {label: "Start", route: "POST /v1/vms/{name}/start", can: (vm: Target) => !isOn(vm) && vm.state !== "unknown"},
	resume: {label: "Resume", route: "POST /v1/vms/{name}/resume", can: (vm: Target) => vm.state === "paused"},
	shutdown: {label: "Shut down", route: "POST /v1/vms/{name}/shutdown", can: (vm: Target) => vm.state === "running" || !!vm["restart-at"]},
	pause: {label: "Pause", route: "POST /v1/vms/{name}/pause", can: (vm: Target) => vm.state === "running"},
	stop: {label: "Stop", route: "POST /v1/vms/{name}/stop", can: (vm: Target) => isOn(vm) || vm.state === "crashed", risk: "It is as if the power cable were pulled: the guest may lose data."},
	reset: {label: "Reset", route: "POST /v1/vms/{name}/reset", can: isOn, risk: "The guest starts again without shutting down, and may lose data."},
	nmi: {label: "Send NMI", route: "POST /v1/vms/{name}/nmi", can: (vm: Target) => vm.state === "running",
		risk: "Most guests take it as a hardware fault, write a crash dump if they are set up for it, and restart."},
} as const

export type Action = keyof typeof table
export const actions: Record<Action, {label: string, can(vm: Target): boolean, risk?: string}> = table

// nodeOf is the node to ask about a VM; nothing: the one that is shown.
export const nodeOf = (vm: {node?: string}): string | undefined => vm.node && vm.node !== state.node?.name ? vm.node : undefined

// act applies to the VM in whatever state it has got to meanwhile.
export const act = (vm: Target, action: Action) => api(table[action].route, {name: vm.name, node: nodeOf(vm), version: any})

// start leaves a failure to the VM's own view, if that is open and shows it.
export async function start(vm: Target): Promise<void> {
	try {
		await act(vm, "start")
	} catch (e) {
		const {failure} = await api("GET /v1/vms/{name}", {name: vm.name, node: nodeOf(vm)}).catch(() => ({failure: undefined}))
		if (!failure || !(e as Error).message.toLowerCase().includes(failure.toLowerCase())) throw e
		if (!`${location.hash}/`.startsWith(`${to("vms", vm.name)}/`)) throw new Error(`${vm.name} did not start. ${sentence(failure)}.`)
	} finally {
		if (state.cluster) await poll()
	}
}

async function confirmAndAct(vm: Target, action: Action): Promise<void> {
	const {label, risk} = actions[action]
	if (action === "start") return start(vm)
	await (risk ? warn(`${label}${action === "nmi" ? " to" : ""} ${vm.name}?`, risk, label, () => act(vm, action)) : act(vm, action))
	if (state.cluster) await poll()
}

// Power has a button for each of some actions that the VM's state allows.
export const Power = ({vm, only}: {vm: Target, only: Action[]}) => <>{may("operate") && only.filter(a => actions[a].can(vm)).map(a =>
	<Button key={a} look={a === "start" || a === "resume" ? "main" : undefined} run={() => confirmAndAct(vm, a)}>{actions[a].label}</Button>)}</>
