// The machine itself.
import {button, facts, fill, h} from "./dom.js"
import {base, call, get} from "./api.js"
import {may, state} from "./state.js"
import {clock, size, span} from "./format.js"
import {charts} from "./charts.js"
import {nodeMemory} from "./app/memory.js"
import {ask, say} from "./talk.js"

export function nodeView() {
	const plots = charts(null, state.node.machine["guest-cpus"], state.node.memory.total)
	const place = h("div", {class: "columns"})
	const load = async () => {
		const n = state.node = await get("node")
		fill(place,
			h("section", null, h("h2", null, "Health"), n.health.ok ? h("p", {class: "good"}, "Nothing needs a look.") : h("ul", {class: "wrong"}, n.health.problems.map(p => h("li", null, p)))),
			nodeMemory(n),
			h("section", null, h("h2", null, "Machine"), facts([
				["Processor", n.machine.processor], ["Processors", n.machine.cpus], ["Memory", size(n.machine.memory)],
				["Memory for VMs", `${size(n.memory.total)}, ${size(n.memory.free)} free`], ["Held by VMs that did not stop in time", n.memory.held ? size(n.memory.held) : null],
				["Up", span(n.uptime)], ["Clock", clock(n.time)], ["Ringo", n.software],
			]), h("p", null, h("a", {href: `${base("node")}node/report`, target: "_blank"}, "Report about this machine"), ", to send when something does not work.")),
			h("section", null, h("h2", null, "For programs"), h("p", null, "The API is described at ", h("a", {href: "/v1/openapi.json"}, "/v1/openapi.json"), ", metrics for Prometheus are at ", h("a", {href: "/metrics"}, "/metrics"), ".")),
			may("administer") && h("section", null, h("h2", null, "Power"), h("p", {class: "buttons"},
				button("Restart the node", () => turn("restart", "Restart")), button("Turn the node off", () => turn("poweroff", "Turn off")))))
	}
	load().catch(say)
	const timer = setInterval(() => { if (!document.hidden) load().catch(() => {}) }, 10000)
	return {
		title: "Node", element: h("div", null, h("div", {class: "head"}, h("h1", null, state.node.name)), plots.element, place),
		close() {
			clearInterval(timer)
			plots.close()
		},
	}
}

async function turn(what, word) {
	const version = state.node.version
	const force = h("input", {type: "checkbox"})
	const offer = h("label", {class: "check", hidden: true}, force, "Also if its disk has the only current copy of a volume")
	const result = () => call("POST", `node/${what}${force.checked ? "?force=true" : ""}`, undefined, version).catch(e => {
		if (e.status === 409) offer.hidden = false
		throw e
	})
	await ask(`${word} ${state.node.name}?`, h("div", null, h("p", null, "All VMs are asked to shut down first. Those that have not after a minute are turned off."), offer), word, {danger: true, result})
}
