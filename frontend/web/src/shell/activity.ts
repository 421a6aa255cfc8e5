// The tasks of all nodes. The stream has those of the shown node. Any member is asked when a poll says that it has news.
import {api} from "../api"
import {byTime} from "../format"
import {changed, listen, nodes, state, type Task} from "../state"

interface Fetched {
	changed?: string // the member's tasks-changed, when it was asked
	tasks: Task[]
	busy?: boolean
}

const byNode = new Map<string, Fetched>()

let openedAt = 0 // by the nodes' clock; a task that has ended earlier is no news

async function fetchTasks(node: string, stamp: string): Promise<void> {
	const known = byNode.get(node) ?? {tasks: []}
	byNode.set(node, known)
	if (known.busy || known.changed === stamp) return
	known.busy = true
	const tasks = await api("GET /v1/tasks", {node}).catch(() => undefined) // the next poll tries again
	known.busy = false
	if (!tasks) return
	const ended = new Map(known.tasks.filter(t => t.state !== "running").map(t => [t.id, t]))
	const endSeen = (t: Task) => (t.state !== "running" && Date.parse(t.ended ?? "") > openedAt ? Date.now() : undefined)
	known.tasks = tasks.map(t => ended.get(t.id) ?? {...t, node, endSeen: endSeen(t)})
	known.changed = stamp
	changed("tray")
}

function fetchNews(): void {
	const stamps = new Map(nodes().map(m => [m.name, m["tasks-changed"]]))
	for (const [node, known] of byNode) {
		if (stamps.get(node)) continue
		// The node is lost or has restarted, so what it was doing is unknown.
		known.tasks = known.tasks.filter(t => t.state !== "running")
		known.changed = undefined
	}
	for (const [node, stamp] of stamps) if (stamp) void fetchTasks(node, stamp)
}

// followTasks keeps allTasks current, until the function that it returns is called.
export function followTasks(): () => void {
	openedAt = Date.parse(state.node?.time ?? "")
	fetchNews()
	const stop = listen((...[kind]) => {
		if (kind === "polled") fetchNews()
	})
	return () => {
		stop()
		byNode.clear()
	}
}

// allTasks returns the oldest first.
export function allTasks(): Task[] {
	const all = new Map([...byNode.values()].flatMap(f => f.tasks).map(t => [t.id, t]))
	for (const t of state.tasks.values())
		all.set(t.id, {...t, node: state.node?.name, endSeen: t.endSeen ?? all.get(t.id)?.endSeen})
	return [...all.values()].sort((a, b) => byTime(a.started, b.started))
}
