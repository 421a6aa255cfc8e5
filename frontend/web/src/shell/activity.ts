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

// fetchTasks renews the tasks of a member. A task that had ended before the first poll is no news.
async function fetchTasks(node: string, stamp: string, isFirst: boolean): Promise<void> {
	const known = byNode.get(node) ?? {tasks: []}
	byNode.set(node, known)
	if (known.busy || known.changed === stamp) return
	known.busy = true
	const tasks = await api("GET /v1/tasks", {node}).catch(() => undefined) // the next poll tries again
	known.busy = false
	if (!tasks) return
	const ended = new Map(known.tasks.filter(t => t.state !== "running").map(t => [t.id, t]))
	const endSeen = isFirst ? undefined : Date.now()
	known.tasks = tasks.map(t => ended.get(t.id) ?? {...t, node, endSeen: t.state === "running" ? undefined : endSeen})
	known.changed = stamp
	changed("tray")
}

function fetchNews(isFirst: boolean): void {
	const members = nodes()
	// What a lost or restarted node was doing is unknown.
	for (const node of byNode.keys()) if (!members.some(m => m.name === node && m["tasks-changed"])) byNode.delete(node)
	for (const {name, "tasks-changed": stamp} of members) if (stamp) void fetchTasks(name, stamp, isFirst)
}

// followTasks keeps allTasks current, until the function that it returns is called.
export function followTasks(): () => void {
	fetchNews(true)
	const stop = listen((...[kind]) => {
		if (kind === "polled") fetchNews(false)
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
