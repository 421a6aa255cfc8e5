// What the node is doing now. Its stream of events keeps this up to date, so no view
// asks again and again.
import {base, get} from "./api.js"

export const state = {
	session: null,
	node: null,
	vms: new Map(),
	tasks: new Map(),
	loads: null,
	log: [],
	connected: false,
}

const maxLog = 1000
const listeners = new Set()

// listen calls f(kind) after each change until the function that it gives is called.
// Kinds are those of the events, and "connection".
export function listen(f) {
	listeners.add(f)
	return () => listeners.delete(f)
}

export function changed(kind, data) {
	for (const f of [...listeners]) f(kind, data)
}

let stream = null
let retry = 0

// connect begins the stream. It begins anew by itself when it breaks.
export function connect() {
	disconnect()
	stream = new EventSource(`${base("events")}events?log=200`)
	const on = (kind, f) => stream.addEventListener(kind, e => {
		const data = JSON.parse(e.data)
		f(data)
		changed(kind, data)
	})
	on("vm", vm => {
		vm.since = Date.now() - 1000 * vm.uptime
		state.vms.set(vm.name, vm)
	})
	on("gone", ({vm}) => state.vms.delete(vm))
	on("task", task => {
		// Each connection brings the ended tasks again. They are news only once.
		const last = state.tasks.get(task.id)
		task.old = !!last && last.state !== "running"
		if (task.old) return
		if (task.state !== "running") task.endSeen = Date.now()
		state.tasks.set(task.id, task)
	})
	on("load", loads => {
		state.loads = loads
		for (const vm of state.vms.values()) vm.load = loads.vms[vm.name] ?? {cpu: 0, memory: 0, read: 0, written: 0, received: 0, sent: 0}
	})
	on("log", entry => {
		// A node numbers its entries anew at each boot.
		if (state.log.some(e => e.seq === entry.seq && e.time === entry.time)) return
		state.log.push(entry)
		if (state.log.length > maxLog) state.log.shift()
	})
	on("changed", () => {})
	stream.onopen = () => {
		// The present comes again: VMs and tasks that are gone meanwhile must not stay.
		state.vms.clear()
		for (const t of state.tasks.values()) if (t.state === "running") state.tasks.delete(t.id)
		setConnected(true)
	}
	stream.onerror = () => {
		setConnected(false)
		get("session").catch(() => {}) // leads to the login if that has ended
		if (stream?.readyState === EventSource.CLOSED) {
			clearTimeout(retry)
			retry = setTimeout(connect, 3000)
		}
	}
}

function setConnected(yes) {
	if (state.connected === yes) return
	state.connected = yes
	changed("connection")
}

export function disconnect() {
	clearTimeout(retry)
	stream?.close()
	stream = null
	state.connected = false
}

const roles = ["view", "operate", "administer"]

// may tells whether the user has a role.
export const may = role => roles.indexOf(state.session?.role) >= roles.indexOf(role)

// vms are all VMs in the order of their names.
export const vms = () => [...state.vms.values()].sort((a, b) => a.name.localeCompare(b.name, "en", {numeric: true}))

// uptime is how many seconds a VM has been on by now.
export const uptime = vm => (Date.now() - vm.since) / 1000

export const isOn = vm => vm.state === "running" || vm.state === "paused"
