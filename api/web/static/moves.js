// VMs on their way to other nodes: those that were begun on this page, which it follows, and all
// others that the cluster tells of.
import {any, at, call, get, path} from "./api.js"
import {state} from "./state.js"
import {say} from "./talk.js"

// moves are by VM and node: {vm, from, to, task, part}, with the task's path, and part from 0 to
// 1. One without a task is a part of something larger, such as the drain of its node.
export const moves = new Map()

export const key = (vm, from) => `${from}/${vm}`

const ended = new Set() // tasks of which the cluster may still tell

const listeners = new Set()

// onMoves calls f after each change until the function that it gives is called.
export function onMoves(f) {
	listeners.add(f)
	return () => listeners.delete(f)
}

const tell = end => { for (const f of [...listeners]) f(end) }

// send moves a running VM to another node. It returns when that has begun.
export async function send({name: vm, node}, to, options) {
	const task = await call("POST", at(node) + path("vms", vm, "move"), {to, ...options}, any)
	const from = node ?? state.node.name
	const k = key(vm, from)
	const m = {vm, from, to, task: at(node) + path("tasks", task.id), part: 0, postCopy: options?.["post-copy"]}
	moves.set(k, m)
	tell(false)
	follow(m).catch(say).finally(() => {
		ended.add(task.id)
		if (moves.get(k) === m) moves.delete(k)
		tell(true)
	})
}

// learn takes over what the cluster tells of moves.
export function learn(all) {
	const known = new Set(all.map(x => key(x.vm, x.from)))
	for (const [k, m] of moves) if (m.told && !known.has(k)) moves.delete(k)
	for (const id of ended) if (!all.some(x => x.task === id)) ended.delete(id)
	for (const x of all) {
		const k = key(x.vm, x.from)
		if (ended.has(x.task) || moves.has(k) && !moves.get(k).told) continue
		moves.set(k, {vm: x.vm, from: x.from, to: x.to, told: true, part: x.total ? Math.min(1, x.done / x.total) : 0, task: x.task && at(x.from) + path("tasks", x.task)})
	}
}

async function follow(m) {
	for (let silent = 0; ;) {
		await new Promise(f => setTimeout(f, 400))
		let task
		try {
			task = await get(m.task)
			silent = 0
		} catch (e) {
			if (e.status === 404 || ++silent > 20) throw e
			continue // the node may be busy
		}
		if (task.state === "done") return say(`${m.vm} runs on ${m.to}.`)
		if (task.state === "canceled") return say(`${m.vm} stays where it is.`)
		if (task.state === "failed") throw new Error(`${m.vm} ${m.postCopy ? "was not migrated in full" : "stays where it is"}: ${task.error?.found ?? "the migration has failed"}`)
		m.part = task.total ? task.done / task.total : 0
		tell(false)
	}
}

// cancel has a VM stay where it is.
export const cancel = m => call("DELETE", m.task).catch(say)
