// Long work: a line with its progress for each, at the edge of every view.
import {button, h, rows, text} from "./dom.js"
import {call, path} from "./api.js"
import {listen, may, state} from "./state.js"
import {percent, size} from "./format.js"
import {say} from "./talk.js"

const shownAfterEnd = 8000

// local are uploads, which this browser does itself. They look like the node's tasks.
const local = new Map()

// progress shows work of this browser until end is called.
export function progress(what, cancel) {
	const id = `local ${what} ${Math.random()}`
	const task = {id, what, state: "running", done: 0, total: 0, cancel}
	local.set(id, task)
	draw()
	return {
		step(done, total) { Object.assign(task, {done, total}); draw() },
		end(error) {
			if (error) say(error)
			local.delete(id)
			draw()
		},
	}
}

let draw = () => {}
let unlisten = () => {}

export function tray() {
	const list = h("ul")
	const box = h("section", {class: "tasks", "aria-label": "Tasks", hidden: true}, list)
	const update = rows(list, line)
	draw = () => {
		const now = Date.now()
		const all = [...state.tasks.values()].filter(t => t.state === "running" || now - (t.endSeen ?? 0) < shownAfterEnd)
		update([...local.values(), ...all], t => t.id)
		box.hidden = !local.size && !all.length
	}
	unlisten() // the tray of an earlier login
	unlisten = listen((kind, task) => {
		if (kind === "connection") draw()
		if (kind !== "task" || task.old) return
		if (task.state === "failed") say(new Error(`${task.what}: ${task.error?.found ?? "failed"}`))
		draw()
		if (task.state !== "running") setTimeout(draw, shownAfterEnd + 100)
	})
	draw()
	return box
}

function line(task) {
	const name = h("span")
	const bar = h("progress", {max: 1})
	const much = h("span", {class: "much"})
	const stop = button("Cancel", () => task.cancel ? task.cancel() : call("DELETE", path("tasks", task.id)).catch(say), {class: "quiet"})
	return {
		element: h("li", null, name, bar, much, stop),
		update(t) {
			text(name, t.what)
			const part = t.total ? t.done / t.total : 0
			if (t.state !== "running") bar.value = t.state === "done" ? 1 : part
			else if (t.total) bar.value = part
			else bar.removeAttribute("value")
			text(much, t.state !== "running" ? t.state : t.total ? `${percent(100 * part)} of ${size(t.total)}` : "")
			stop.hidden = t.state !== "running" || !t.cancel && !may("administer")
		},
	}
}
