// All VMs at a glance.
import {fill, h, link, rows, text, to} from "./dom.js"
import {isOn, listen, may, uptime, vms} from "./state.js"
import {percent, rate, size, span, words} from "./format.js"
import {actions} from "./actions.js"
import {waitsForMemory} from "./app/memory.js"

export function vmList() {
	const body = h("tbody")
	const filter = h("input", {type: "search", placeholder: "Find by name", "aria-label": "Find by name", oninput: () => draw()})
	const none = h("p", {class: "none"})
	const sum = h("span", {class: "sum"})
	const update = rows(body, row)
	const draw = () => {
		const all = vms()
		const wanted = filter.value.trim().toLowerCase()
		const found = all.filter(vm => vm.name.toLowerCase().includes(wanted))
		update(found, vm => vm.name)
		text(sum, all.length ? `${all.filter(isOn).length} of ${all.length} on` : "")
		fill(none, found.length ? null : all.length ? "No VM has such a name." : "There are no VMs yet.")
	}
	const close = listen(kind => {
		if (["vm", "gone", "load"].includes(kind)) draw()
	})
	draw()
	return {
		title: "VMs", close,
		element: h("div", null,
			h("div", {class: "head"}, h("h1", null, "VMs"), sum, filter, may("administer") && h("a", {class: "button main", href: to("new")}, "New VM")),
			h("div", {class: "wide"}, h("table", {class: "vms"},
				h("thead", null, h("tr", null, ["Name", "State", "CPU", "Memory", "Disks", "Network", "Up", ""].map(c => h("th", {scope: "col"}, c)))), body)),
			none),
	}
}

// status is the state of a VM in a word, with a colour.
export function status() {
	const e = h("span")
	return {element: e, update: vm => {
		const waits = waitsForMemory(vm)
		e.className = `state ${waits ? "waiting" : vm.state}`
		text(e, (waits ? vm.waiting : words[vm.state]) + (vm["restart-at"] ? ", starts again" : ""))
		e.title = vm.reason ?? ""
	}}
}

function row(vm) {
	const name = vm.name
	const now = status()
	const [cpu, memory, disks, network, up] = ["CPU", "Memory", "Disks", "Network", "Up"].map(c => h("td", {"data-head": c}))
	const buttons = h("td", {class: "actions"})
	let shown = ""
	return {
		element: h("tr", {onclick: e => {
			if (!e.target.closest("a, button") && !getSelection().toString()) location.hash = to("vms", name)
		}}, h("th", {scope: "row"}, link(name, "vms", name)), h("td", {"data-head": "State"}, now.element), cpu, memory, disks, network, up, buttons),
		update(vm) {
			now.update(vm)
			const on = isOn(vm)
			const l = vm.load
			text(cpu, on ? percent(l.cpu) : "")
			text(memory, on ? `${size(l.memory)} of ${size(l.dynamic?.size ?? vm.definition.memory)}${l.dynamic ? `, needs ${size(l.dynamic.demand)}` : ""}` : size(vm.definition.memory))
			text(disks, on ? rate(l.read + l.written) : "")
			text(network, on ? rate(l.received + l.sent) : "")
			text(up, on ? span(uptime(vm)) : "")
			const kind = vm.state + vm.version
			if (kind === shown) return // the buttons keep the keyboard's focus
			shown = kind
			fill(buttons, actions(vm, 2), vm.definition.firmware ? link("Screen", "vms", name, "screen") : link("Console", "vms", name, "console"))
		},
	}
}
