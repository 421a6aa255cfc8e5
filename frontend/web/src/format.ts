// How numbers, times and states are written.
import type {Schema} from "./api"

const units = ["B", "KiB", "MiB", "GiB", "TiB", "PiB"]

// size writes bytes with three digits at most.
export function size(n: number): string {
	let i = 0
	for (; n >= 1000 && i < units.length - 1; i++) n /= 1024
	return `${i && n < 10 ? n.toFixed(1).replace(/\.0$/, "") : Math.round(n)} ${units[i]}`
}

// exactSize writes bytes as ringo.yaml does, such as 384M.
export function exactSize(n: number): string {
	let i = 0
	for (; n && n % 1024 === 0 && i < 4; i++) n /= 1024
	return n + " KMGT".charAt(i).trim()
}

export const MiB = 2 ** 20
export const GiB = 2 ** 30

export const rate = (n: number): string => `${size(n)}/s`
export const percent = (n: number): string => `${n < 10 ? n.toFixed(1) : Math.round(n)} %`
export const count = (n: number): string => n.toLocaleString("en")

// span writes seconds with the two largest units.
export function span(seconds: number): string {
	const all = [
		[seconds / 86400, "d"],
		[(seconds / 3600) % 24, "h"],
		[(seconds / 60) % 60, "min"],
		[seconds % 60, "s"],
	] as const
	const first = all.findIndex(([n]) => n >= 1)
	return first < 0
		? "0 s"
		: all
				.slice(first, first + 2)
				.filter(([n]) => n >= 1)
				.map(([n, unit]) => `${Math.floor(n)} ${unit}`)
				.join(" ")
}

// moment writes YYYY-MM-DD HH:MM:SS in the browser's time zone.
export function moment(time: string | number): string {
	const t = new Date(time)
	return new Date(t.getTime() - 60_000 * t.getTimezoneOffset()).toISOString().slice(0, 19).replace("T", " ")
}

const fractionOf = (time: string): number => Number(time.match(/\.\d+/)?.[0] ?? 0)

// byTime orders a node's timestamps, also within the millisecond that Date resolves.
export const byTime = (a: string, b: string): number => Date.parse(a) - Date.parse(b) || fractionOf(a) - fractionOf(b)

// clock leaves today's date out.
export const clock = (time: string | number): string => moment(time).replace(moment(Date.now()).slice(0, 11), "")

// join makes an enumeration of the parts that are there.
export const join = (...parts: (string | number | false | null | undefined)[]): string =>
	parts.filter(Boolean).join(", ")

// words splits what a user has typed as a list.
export const words = (text: string): string[] => text.split(/[\s,]+/).filter(Boolean)
export const lines = (text: string): string[] =>
	text
		.split("\n")
		.map(l => l.trim())
		.filter(Boolean)

// to gives the address of a view.
export const to = (...path: string[]): string => `#/${path.map(encodeURIComponent).join("/")}`

// dropped is a number of dropped frames with their reasons.
export function dropped(t: {dropped: number; drops?: Record<string, number | undefined>}): string {
	const reasons = Object.entries(t.drops ?? {}).map(([reason, n]) => `${count(n ?? 0)} ${reason}`)
	return count(t.dropped) + (reasons.length ? ` (${reasons.join(", ")})` : "")
}

// sentence begins a message of the node with a capital letter, unless it begins with a name or a key.
export const sentence = (text: string): string => text.replace(/^[a-z](?=[a-z]*( |$))/, c => c.toUpperCase())

const roleNames: Record<string, string> = {
	administer: "Administrator",
	own: "Owner",
	operate: "Operator",
	view: "Viewer",
	monitor: "Monitor",
	none: "No role",
}
export const roleName = (role = ""): string => roleNames[role] ?? role

// rolesOf describes the roles of a session. The one role of a member of groups says too little, so it names those.
export const rolesOf = ({role, groups}: {role: string; groups?: string[]}): string =>
	groups?.length && role !== "administer" ? `in ${groups.join(", ")}` : roleName(role)

// Marked has the fields that a node's VM and a VM in the cluster's overview share.
export interface Marked {
	state: string
	status?: Status
	reason?: string
	failure?: string
	hibernated?: boolean
	template?: boolean
	reverting?: boolean
	waiting?: string
	"restart-at"?: string
	definition?: {template?: boolean}
}

export const isTemplate = (vm: Marked): boolean => !!(vm.template ?? vm.definition?.template)

type Status = Schema["VMStatus"]

// noQuorum is ReasonNoQuorum of api/v1/status.go.
export const noQuorum = "the node has no quorum"

// statusOf is the state and the reason that the node has computed for a VM. Nodes of release 0.4 or earlier send none.
// The rules for them are those of CurrentStatus in api/v1/status.go.
export function statusOf(vm: Marked): Status {
	const {state, reason, waiting} = vm
	if (vm.status) return vm.status
	if (state === "unknown") return {state, reason}
	if (vm.reverting) return {state: "reverting"}
	if (state === "paused" && reason === "run-until deadline passed") return {state, reason: noQuorum}
	if (state === "running" && waiting) return {state: "waiting", reason: waiting.replace(/^wait(s|ing) /, "")}
	if (state === "running" || state === "paused") return {state, reason: waiting}
	if (isTemplate(vm)) return {state: "template"}
	if (vm.failure) return {state: "start-failed", reason: vm.failure}
	if (vm.hibernated || reason === "hibernated") return {state: "hibernated"}
	if (state === "crashed") return {state, reason}
	if (vm["restart-at"]) return {state: "starting", reason: reason && `last end: ${reason}`}
	return {state: "stopped", reason: reason === "stopped" ? undefined : reason}
}

// stateOf is the state of a VM as lists show it.
export const stateOf = (vm: Marked): string => statusOf(vm).state.replace("-", " ")

const looks: Partial<Record<Status["state"], string>> = {
	"start-failed": "crashed",
	starting: "waiting",
	reverting: "waiting",
	hibernated: "stopped",
}

// lookOf is the CSS class that colors the dot of a VM.
export function lookOf(vm: Marked): string {
	const {state} = statusOf(vm)
	if (state === "migrating") return vm.state === "running" ? "running" : "waiting"
	return looks[state] ?? state
}

// addressesOf returns the addresses that a guest's agent reports, or else those that it uses on NAT networks.
export const addressesOf = (vm: {addresses?: string[]; leased?: string[]}): string[] => vm.addresses ?? vm.leased ?? []

// hasFailed is true for a VM that is off against its administrator's will.
export const hasFailed = (vm: Marked): boolean => lookOf(vm) === "crashed"
