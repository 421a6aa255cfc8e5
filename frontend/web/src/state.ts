// What the node is doing now. Its event stream keeps this up to date; only the cluster is polled.
import {api, hasStatus, type Schema, serving, target, url} from "./api"
import {to} from "./format"
import {type Cluster, fetchCluster, fetchOwnLoads} from "./overview"
import {address, on, vmOf} from "./route"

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
	rights: undefined // the user has got others
	settings: undefined // this page has changed ringo.yaml
	edited: undefined // this page has changed a VM, which has no events if it is on no node
	command: string // the view that is shown shall run the command with this label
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
	const handle = <K extends Kind>(kind: K, f: (data: Events[K]) => void) =>
		source.addEventListener(kind, e => {
			const data = JSON.parse(e.data)
			f(data)
			changed(kind, data)
		})
	handle("vm", vm => state.vms.set(vm.name, Object.assign(vm, {since: Date.now() - 1000 * vm.uptime})))
	handle("gone", ({vm}) => state.vms.delete(vm))
	handle("task", task => {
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
	handle("log", entry => {
		// A node numbers its entries anew at each boot.
		if (state.log.some(e => e.seq === entry.seq && e.time === entry.time)) return
		if (state.log.push(entry) > maxLog) state.log.shift()
	})
	handle("changed", () => {})
	source.onopen = () => {
		// The present comes again: VMs and tasks that are gone meanwhile must not stay.
		state.vms.clear()
		for (const t of state.tasks.values()) if (t.state === "running") state.tasks.delete(t.id)
		setConnected(true)
	}
	source.onerror = () => {
		setConnected(false)
		// The node ends the stream when the user's rights change. This also leads to the login if that has ended.
		api("GET /v1/session").then(noteRights, () => {})
		if (source.readyState === EventSource.CLOSED) retry = setTimeout(connect, 3000)
	}
}

function noteRights(now: Schema["Session"]): void {
	const rightsOf = (s: Schema["Session"]) => JSON.stringify([s.role, s.tags, s.rights])
	if (state.session && rightsOf(state.session) !== rightsOf(now)) changed("rights")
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
	const [node, cluster] = await Promise.all([
		pollNode(),
		fetchCluster(state.cluster).catch(e => (hasStatus(e, 404) ? null : state.cluster)),
	])
	if (asked !== target.node || number < newestPoll) return
	newestPoll = number
	if (asked === serving) home = node
	Object.assign(state, {node, cluster})
	changed("polled")
}

let home: Schema["Node"] | null = null // the node that serves the page, as it was last polled

const homeName = (): string | undefined => state.cluster?.self ?? home?.name
const asTarget = (node: string): string => (node === homeName() ? serving : node)

// nodes returns the members that can run VMs.
export const nodes = (): Schema["Member"][] => state.cluster?.members.filter(m => !m.witness) ?? []

// isCluster is false for a single node, also if it has created a cluster.
export const isCluster = (): boolean => nodes().length > 1

export const siteName = (): string => state.cluster?.name ?? state.node?.name ?? "Ringo"

// shownNode is known before that node has answered.
export const shownNode = (): string | undefined => target.node || homeName()

function showNode(node: string): void {
	if (asTarget(node) === asTarget(target.node)) return
	target.node = asTarget(node)
	// The views of the whole cluster need not wait, since the page knows its own node.
	const known = target.node === serving ? home : null
	Object.assign(state, {node: known, loads: null, lost: false, log: [], vms: new Map(), tasks: new Map()})
	changed("visit")
}

// followAddress shows the node that the address means.
export function followAddress(): void {
	const now = address()
	if (now.node || !vmOf(now)) showNode(now.node ?? serving)
}

// visit shows a view of a node. A VM's address names the node only if the name of the VM is not enough.
export function visit(node: string, view = to(...address().path)): void {
	const vm = vmOf(address(view))
	const isNamed = vm ? (state.cluster?.vms.filter(x => x.name === vm).length ?? 0) > 1 : asTarget(node) !== serving
	showNode(node)
	location.hash = on(isNamed ? node : undefined, view)
}

// arrival calls navigate, and waits until the page knows the node of the new view. Dialogs that open earlier are closed.
export async function arrival(navigate: () => void): Promise<void> {
	const before = location.hash
	navigate()
	if (location.hash !== before) await new Promise(done => addEventListener("hashchange", done, {once: true}))
	if (state.node) return
	const {promise, resolve, reject} = Promise.withResolvers<void>()
	const stop = listen((...[kind]) => {
		if (kind === "polled") resolve()
		if (kind === "visit") reject(new Error("The node has not answered in time, so nothing was done."))
	})
	await promise.finally(stop)
}

export const roles = ["monitor", "view", "operate", "own", "administer"] as const
export type Role = (typeof roles)[number]

// roleWith has the lowest built-in role of each right that a custom role can have.
const roleWith = {
	power: "operate",
	console: "operate",
	snapshot: "operate",
	resize: "operate",
	alerts: "operate",
	sync: "operate",
	revert: "own",
	restore: "own",
	media: "own",
	create: "own",
	delete: "own",
	migrate: "administer",
	backup: "administer",
	audit: "administer",
	users: "administer",
} as const satisfies Record<string, Role>
export type Right = keyof typeof roleWith

// may tells whether the user has a role or a right. A member of groups may have it only for some VMs; the node decides.
export function may(needed: Role | Right): boolean {
	const {session} = state
	if (!session || session["needs-totp"]) return false
	const role = needed in roleWith ? roleWith[needed as Right] : (needed as Role)
	return roles.indexOf(session.role as Role) >= roles.indexOf(role) || !!session.rights?.includes(needed)
}

// hasPartOf tells whether a token with a role would give the user more than one with the role below it.
export const hasPartOf = (role: Role): boolean =>
	may(role) || !!state.session?.rights?.some(right => roleWith[right as Right] === role)

// seesNode is false for a role that is limited to some VMs, which gets no storage, networks, settings or log.
export const seesNode = (): boolean => may("view") && !state.session?.tags?.length

export const isOn = (vm: {state: string}): boolean => vm.state === "running" || vm.state === "paused"

// latest is a VM's definition with the changes that are pending.
export const latest = (vm: Schema["VM"]): Schema["Definition"] => vm.next ?? vm.definition
