// Tracks the VMs that are migrating: the migrations that this page has started
// and follows, and all others that the cluster reports.
import {any, api, hasStatus, pause, type Schema, target} from "../api"
import {state} from "../state"
import {say} from "../ui/notes"

export interface Move {
	vm: string
	from: string
	to: string
	task?: string // nothing: it is a part of something larger, such as the drain of its node
	asked: string // the node that has the task
	part: number // from 0 to 1
	told?: boolean // by the cluster
	postCopy?: boolean
	stopped?: boolean
}

// moves are by their key.
export const moves = new Map<string, Move>()

export const key = (vm: string, from: string): string => `${from}/${vm}`

const ended = new Set<string>() // tasks of which the cluster may still tell

const listeners = new Set<(ended: boolean) => void>()

// onMoves calls f after each change until the function that it gives is called.
export function onMoves(f: (ended: boolean) => void): () => void {
	listeners.add(f)
	return () => void listeners.delete(f)
}

const tell = (end: boolean) => {
	for (const f of [...listeners]) f(end)
}

// send starts to migrate a VM to another node, and does not wait for the end.
export async function send(
	{name: vm, node}: {name: string; node?: string},
	body: Schema["Move"],
	stopped = false,
): Promise<void> {
	const task = await api("POST /v1/vms/{name}/move", {name: vm, node, body, version: any})
	const from = node ?? state.node?.name ?? ""
	const k = key(vm, from)
	const m = {
		vm,
		from,
		to: body.to,
		task: task.id,
		asked: node ?? target.node,
		part: 0,
		postCopy: body["post-copy"],
		stopped,
	}
	moves.set(k, m)
	tell(false)
	follow(m)
		.catch(say)
		.finally(() => {
			ended.add(task.id)
			if (moves.get(k) === m) moves.delete(k)
			tell(true)
		})
}

// learn takes over what the cluster tells of moves.
export function learn(all: Schema["Moving"][]): void {
	const known = new Set(all.map(x => key(x.vm, x.from)))
	for (const [k, m] of moves) if (m.told && !known.has(k)) moves.delete(k)
	for (const id of ended) if (!all.some(x => x.task === id)) ended.delete(id)
	for (const x of all) {
		const k = key(x.vm, x.from)
		if ((x.task && ended.has(x.task)) || (moves.has(k) && !moves.get(k)?.told)) continue
		moves.set(k, {
			vm: x.vm,
			from: x.from,
			to: x.to,
			told: true,
			part: x.total ? Math.min(1, x.done / x.total) : 0,
			task: x.task,
			asked: x.from,
		})
	}
}

async function follow(m: Move & {task: string}): Promise<void> {
	for (let silent = 0; ;) {
		await pause(400)
		let task: Schema["Task"]
		try {
			task = await api("GET /v1/tasks/{id}", {id: m.task, node: m.asked})
			silent = 0
		} catch (e) {
			if (hasStatus(e, 404) || ++silent > 20) throw e
			continue // the node may be busy
		}
		if (task.state === "done") return say(`${m.vm} ${m.stopped ? "is" : "runs"} on ${m.to}.`)
		if (task.state === "canceled") return say(`${m.vm} stays where it is.`)
		if (task.state === "failed")
			throw new Error(
				`${m.vm} ${m.postCopy ? "was not migrated in full" : "stays where it is"}: ${task.error?.found ?? "the migration has failed"}`,
			)
		m.part = task.total ? task.done / task.total : 0
		tell(false)
	}
}

// cancel has a VM stay where it is.
export const cancel = (m: Move) => api("DELETE /v1/tasks/{id}", {id: m.task ?? "", node: m.asked}).catch(say)
