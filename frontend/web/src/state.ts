// What the node is doing now. Its event stream keeps this up to date; only the cluster is polled.
import {api, hasStatus, type Schema, serving, target, url} from "./api"
import {type Cluster, fetchCluster, fetchOwnLoads} from "./overview"

export type VM = Schema["VM"] & {since: number} // when it was started, by the browser's clock
export type Task = Schema["Task"] & {old?: boolean; endSeen?: number}

export const state = {
	session: null as Schema["Session"] | null,
	node: null as Schema["Node"] | null,
	cluster: null as Cluster | null,
	vms: new Map<string, VM>(),
	tasks: new Map<string, Task>(),
	loads: null as Schema["Loads"] | null,
	log: [] as Schema["LogEntry"][],
	connected: false,
	lost: false, // the stream has broken
}

// Events lists the events of the node's stream, and the events for other
// changes of the page's state.
interface Events {
	vm: VM
	gone: Schema["Gone"]
	task: Task
	load: Schema["Loads"]
	log: Schema["LogEntry"]
	changed: Schema["Changed"]
	connection: undefined
	polled: undefined // node and cluster
	visit: undefined
	login: undefined
	settings: undefined // this page has changed ringo.yaml
	edited: undefined // this page has changed a VM, which has no events if it is on no node
	tray: undefined // an upload goes on, or an ended task has been shown long enough
}
export type Kind = keyof Events
type Event = {[K in Kind]: [kind: K, data: Events[K]]}[Kind]

const maxLog = 1000
const listeners = new Set<(...event: Event) => void>()

// listen calls f after each change, until the function that it returns is called.
export function listen(f: (...event: Event) => void): () => void {
	listeners.add(f)
	return () => void listeners.delete(f)
}

export function changed<K extends Kind>(kind: K, data?: Events[K]): void {
	for (const f of [...listeners]) f(...([kind, data] as Event))
}

export const idleLoad: Schema["Load"] = {cpu: 0, memory: 0, read: 0, written: 0, received: 0, sent: 0}

// mostLoads is the number of running VMs up to which the stream has their loads. Beyond it, only those in sight are fetched.
const mostLoads = 8

function setLoads(loads: Schema["Loads"]): void {
	state.loads = loads
	for (const vm of state.vms.values()) vm.load = loads.vms[vm.name] ?? (loads.partial && isOn(vm) ? vm.load : idleLoad)
	changed("load", loads)
}

let stream: EventSource | null = null
let retry = 0

// connect opens the stream, which reopens by itself when it breaks.
export function connect(): void {
	disconnect()
	const source = new EventSource(url("GET /v1/events", {query: {log: 200, "most-loads": mostLoads}}))
	stream = source
	const on = <K extends Kind>(kind: K, f: (data: Events[K]) => void) =>
		source.addEventListener(kind, e => {
			const data = JSON.parse(e.data)
			f(data)
			changed(kind, data)
		})
	on("vm", vm => state.vms.set(vm.name, Object.assign(vm, {since: Date.now() - 1000 * vm.uptime})))
	on("gone", ({vm}) => state.vms.delete(vm))
	on("task", task => {
		// Each connection brings the ended tasks again. They are news only once.
		const last = state.tasks.get(task.id)
		task.old = !!last && last.state !== "running"
		if (task.old) return
		if (task.state !== "running") task.endSeen = Date.now()
		state.tasks.set(task.id, task)
	})
	let fetching = false // so that requests to a slow node do not pile up
	source.addEventListener("load", async e => {
		const event: Schema["Loads"] = JSON.parse(e.data)
		if (!event.partial || document.hidden) return setLoads(event)
		if (fetching) return
		fetching = true
		const loads = await fetchOwnLoads(event)
		fetching = false
		if (stream === source) setLoads(loads)
	})
	on("log", entry => {
		// A node numbers its entries anew at each boot.
		if (state.log.some(e => e.seq === entry.seq && e.time === entry.time)) return
		if (state.log.push(entry) > maxLog) state.log.shift()
	})
	on("changed", () => {})
	source.onopen = () => {
		// The present comes again: VMs and tasks that are gone meanwhile must not stay.
		state.vms.clear()
		for (const t of state.tasks.values()) if (t.state === "running") state.tasks.delete(t.id)
		setConnected(true)
	}
	source.onerror = () => {
		setConnected(false)
		api("GET /v1/session").catch(() => {}) // leads to the login if that has ended
		if (source.readyState === EventSource.CLOSED) retry = setTimeout(connect, 3000)
	}
}

function setConnected(yes: boolean): void {
	if (state.connected === yes && state.lost !== yes) return
	state.connected = yes
	state.lost = !yes
	changed("connection")
}

export function disconnect(): void {
	clearTimeout(retry)
	stream?.close()
	stream = null
	state.connected = false
}

let polls = 0,
	newestPoll = 0

// pollNode returns the last known state of a node that does not answer. A request for such a node takes long to fail, so
// none is made while the stream is broken.
async function pollNode(): Promise<Schema["Node"]> {
	if (state.lost && state.node) return state.node
	return api("GET /v1/node").catch(e => state.node ?? Promise.reject(e))
}

// poll renews the node and its cluster.
export async function poll(): Promise<void> {
	const asked = target.node,
		number = ++polls
	// If the shown node has failed, the serving one tells what has become of its VMs.
	const [node, cluster] = await Promise.all([
		pollNode(),
		fetchCluster(state.lost ? serving : asked, state.cluster).catch(e => (hasStatus(e, 404) ? null : state.cluster)),
	])
	if (asked !== target.node || number < newestPoll) return
	newestPoll = number
	Object.assign(state, {node, cluster})
	changed("polled")
}

// visit shows a view of another node of the cluster.
export function visit(node: string, view = location.hash): void {
	if (node === serving || node !== state.node?.name) {
		target.node = node
		sessionStorage.setItem("node", node)
		changed("visit")
	}
	location.hash = view
}

export const roles = ["monitor", "view", "operate", "own", "administer"] as const
export type Role = (typeof roles)[number]

export const may = (role: Role): boolean =>
	!!state.session && !state.session["needs-totp"] && roles.indexOf(state.session.role as Role) >= roles.indexOf(role)

// seesNode is false for a role that is limited to some VMs, which gets no storage, networks, settings or log.
export const seesNode = (): boolean => may("view") && !state.session?.tags?.length

export const isOn = (vm: {state: string}): boolean => vm.state === "running" || vm.state === "paused"

// latest is a VM's definition with the changes that are pending.
export const latest = (vm: Schema["VM"]): Schema["Definition"] => vm.next ?? vm.definition
