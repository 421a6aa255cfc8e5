// One VM: what it does, its console, and what it is.
import {button, facts, fill, h, link, table, to} from "./dom.js"
import {get, path} from "./api.js"
import {isOn, listen, may, state, uptime} from "./state.js"
import {count, size, span} from "./format.js"
import {actions, clone, move, moveDisk, remove} from "./actions.js"
import {charts} from "./charts.js"
import {terminal} from "./console.js"
import {cdromSection} from "./app/cdroms.js"
import {vmMemory, waitsForMemory} from "./app/memory.js"
import {hasScreen, Screen} from "./app/screen.js"
import {status} from "./vms.js"
import {say} from "./talk.js"
import {snapshots} from "./snapshots.js"

export function vmView(name, tab) {
	if (!state.vms.has(name) && state.connected) return absent(name)
	const now = status()
	const why = h("span", {class: "hint"})
	const buttons = h("span", {class: "buttons"})
	const content = h("div")
	let part = null
	let shown = ""
	const draw = () => {
		const vm = state.vms.get(name)
		if (!vm) return
		now.update(vm)
		fill(why, isOn(vm) ? `up ${span(uptime(vm))}` : vm.reason, vm.waiting && !waitsForMemory(vm) && ` · ${vm.waiting}`, vm.protected && " · HA VM")
		const kind = vm.state + vm.version
		if (kind === shown) return
		shown = kind
		tabs.querySelector("[data-tab=screen]").hidden = !hasScreen(vm.definition.machine)
		fill(buttons, actions(vm),
			may("administer") && !vm.protected && h("a", {class: "button", href: to("vms", name, "edit")}, "Edit"),
			may("administer") && isOn(vm) && button("Migrate", () => move(vm)),
			may("administer") && vm.state !== "running" && button("Clone", () => clone(vm)),
			may("administer") && !vm.protected && !isOn(vm) && button("Delete", () => remove(vm)))
		part?.changed?.(vm)
	}
	const open = tab => {
		part?.close?.()
		part = tab === "screen" ? new Screen(name, deleted) : tab === "console" ? terminal(name) : overview(name)
		fill(content, part.element)
		part.shown?.()
		for (const a of tabs.children) a.toggleAttribute("aria-current", a.dataset.tab === (tab ?? "overview"))
	}
	const tabs = h("div", {class: "tabs"}, [["overview", "Overview"], ["screen", "Screen"], ["console", "Console"]].map(([id, label]) => {
		const a = id === "overview" ? link(label, "vms", name) : link(label, "vms", name, id)
		a.dataset.tab = id
		a.hidden = id === "screen"
		return a
	}))
	const deleted = () => {
		say(`${name} was deleted.`)
		location.hash = "#/vms"
	}
	const end = listen((kind, data) => {
		if (kind === "gone" && data.vm === name && !part.follows) deleted()
		if (kind === "load" || kind === "vm" && data.name === name) draw() // load: the uptime advances
	})
	open(tab)
	draw()
	return {
		title: name,
		element: h("div", null, h("div", {class: "head"}, h("h1", null, name), now.element, why, buttons), tabs, content),
		// The console and the overview are one view, so that a change of tab does not blink.
		stay(next) {
			if (next[0] !== "vms" || next[1] !== name || next[2] === "edit") return false
			open(next[2])
			return true
		},
		close() {
			end()
			part?.close?.()
		},
	}
}

// absent gives way when the VM appears: the answer to its creation may come before its event.
function absent(name) {
	const close = listen((kind, data) => {
		if (kind === "vm" && data.name === name) dispatchEvent(new HashChangeEvent("hashchange"))
	})
	return {title: name, element: h("div", null, h("h1", null, name), h("p", null, "There is no VM of this name. ", link("All VMs", "vms"))), close}
}

function overview(name) {
	const vm = state.vms.get(name)
	const parts = h("div", {class: "columns"})
	let plots = null
	const past = snapshots(name)
	const element = h("div", null, parts, past.element)
	const begin = vm => {
		plots = charts(name, vm.definition.vcpus ?? 1, vm.definition.memory)
		element.prepend(plots.element)
	}
	if (vm) begin(vm)
	const load = async () => {
		try {
			const details = await get(path("vms", name))
			if (!plots) begin(details)
			fill(parts, describe(details))
			await past.load()
		} catch (e) {
			if (e.status !== 404) say(e)
		}
	}
	load()
	const timer = setInterval(() => { if (!document.hidden) load() }, 5000)
	return {
		element, changed: load,
		close() {
			clearInterval(timer)
			plots?.close()
		},
	}
}

const behind = d => d.volume ? `volume ${d.volume}` : d.san ? `LUN ${d.san}` : d.device ? `disk ${d.device}` : d.image ? `image ${d.image}, changes in RAM` : `${size(d.ram)} of RAM`

// diskName is what Linux calls a virtio disk; a disk on another bus has its number and the bus.
function diskName(d, i) {
	const isVirtio = disk => (disk.bus ?? "virtio") === "virtio"
	return isVirtio(d.disks[i]) ? "vd" + String.fromCharCode(97 + d.disks.slice(0, i).filter(isVirtio).length) : `${i}, ${d.disks[i].bus === "nvme" ? "NVMe" : "SATA"}`
}

function describe(vm) {
	const d = vm.definition
	return [
		vm.report && h("section", {class: "whole"}, h("h2", null, "Report of the crash"), h("pre", null, vm.report)),
		h("section", null, h("h2", null, "Machine"), facts([
			["Processors", `${d.vcpus ?? 1}${d["cpu-cap"] ? `, at most ${d["cpu-cap"]} % of one CPU` : ""}`],
			["Memory", size(d.memory)],
			["Share of the CPUs", d["cpu-weight"]],
			["Operating system", d.os], ["Firmware", d.firmware && d.firmware.toUpperCase() + (d["secure-boot"] ? " with Secure Boot" : "")],
			["Kernel", !d.firmware && (d.kernel ?? "installed on the first disk")], ["RAM disk", d.initrd], ["Command line", d.cmdline],
			["cloud-init", d["cloud-init"] && [d["cloud-init"].hostname ?? "as it is told", ...d["cloud-init"].address ?? []].join(", ")],
			["Starts with the node", d.autostart ? "yes" : "no"],
			["After a crash", d["on-crash"]],
			["Version of the machine", d.machine],
			["Changed", vm.next && "yes, from the next start on"],
			["Starts so far", count(vm.starts)],
			["Memory not given back", vm.held && size(vm.held)],
		])),
		vmMemory(vm),
		h("section", null, h("h2", null, "Disks"), table(["Disk", "Source", "Read", "Written", ""], d.disks.map((disk, i) => {
			const t = vm.disks[i]
			return [diskName(d, i), behind(disk) + (disk["read-only"] ? ", read-only" : ""), t ? size(t["bytes-read"]) : "", t ? size(t["bytes-written"]) : "",
				may("administer") && button("Move", () => moveDisk(vm, i))]
		}), "It has no disks.")),
		cdromSection(vm),
		h("section", null, h("h2", null, "NICs"), table(["Network", "Address", "Received", "Sent", "Lost"], d.nics.map((nic, i) => {
			const t = vm.nics[i] ?? {}
			return [nic.network, t.mac ?? nic.mac ?? "", size(t["bytes-received"] ?? 0), size(t["bytes-sent"] ?? 0), count(t.dropped ?? 0)]
		}), "It has no NICs.")),
	]
}
