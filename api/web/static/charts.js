// The plots of a VM or of the node, which go on by the events.
import {h} from "./dom.js"
import {get} from "./api.js"
import {listen} from "./state.js"
import {percent, rate, size} from "./format.js"
import {plot} from "./plot.js"
import {MemoryPlot} from "./app/memoryplot.js"

const keys = ["cpu", "memory", "read", "written", "received", "sent"]
const most = 720

// charts shows the load of a VM, or of the node if name is null. cpus and memory are
// what there is.
export function charts(name, cpus, memory) {
	const plots = [
		[plot("CPU", [""], percent, 100 * cpus), ["cpu"]],
		[plot("Memory", [""], size, memory), ["memory"]],
		[plot("Disks", ["read", "written"], rate, 1024), ["read", "written"]],
		[plot("Network", ["received", "sent"], rate, 1024), ["received", "sent"]],
	]
	const stack = new MemoryPlot(name == null ? memory : null)
	let past = Object.fromEntries(keys.map(k => [k, []]))
	let step = 10
	let newest = 0
	const draw = () => plots.forEach(([p, of]) => p.show(of.map(k => past[k]), newest, step))
	const load = async () => {
		// An older node of the cluster refuses the query, and has only the history of all VMs.
		const all = await get(name == null ? "history?vms=false" : `history?vm=${encodeURIComponent(name)}`)
			.catch(e => e.status === 422 ? get("history") : null).catch(() => null)
		const series = all && (name == null ? all.node : all.vms[name])
		if (!series) return
		past = Object.fromEntries(keys.map(k => [k, [...series[k]]]))
		step = all.step
		newest = Date.parse(all.until)
		stack.load(series, newest, step)
		draw()
	}
	load()
	draw()
	const close = listen((kind, loads) => {
		if (kind !== "load") return
		const time = Date.parse(loads.time)
		if (time - newest < step * 1000) return
		newest = time
		const now = name == null ? loads.node : loads.vms[name]
		stack.add(now, time)
		for (const k of keys) {
			past[k].push(now?.[k] ?? 0)
			if (past[k].length > most) past[k].shift()
		}
		draw()
	})
	return {element: h("div", {class: "plots"}, stack.element, plots.map(([p]) => p.element)), close}
}
