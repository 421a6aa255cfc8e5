// What can be done to a VM, and in which state.
import {button, h} from "./dom.js"
import {any, at, call, get, path} from "./api.js"
import {isOn, may, state} from "./state.js"
import {size} from "./format.js"
import {ask, say} from "./talk.js"
import {finished} from "./upload.js"
import {send} from "./moves.js"

const risky = {
	stop: vm => [`Turn ${vm.name} off at once?`, "It is as if its power cable were pulled: the guest may lose data.", "Turn off"],
	reset: vm => [`Reset ${vm.name}?`, "The guest starts again without shutting down, and may lose data.", "Reset"],
	nmi: vm => [`Send an NMI to ${vm.name}?`, "Most guests take it as a hardware fault, write a crash dump if they are set up for it, and restart.", "Send"],
}

// list gives the actions of a VM's state: name, words on the button.
const list = [
	["start", "Start", vm => !isOn(vm)],
	["resume", "Resume", vm => vm.state === "paused"],
	["shutdown", "Shut down", vm => vm.state === "running" || vm["restart-at"]],
	["pause", "Pause", vm => vm.state === "running"],
	["reset", "Reset", isOn],
	["nmi", "Send NMI", vm => vm.state === "running"],
	["stop", "Turn off", vm => isOn(vm) || vm.state === "crashed"],
]

export async function act(vm, action) {
	if (risky[action]) {
		const [title, words, yes] = risky[action](vm)
		if (!await ask(title, words, yes, {danger: true})) return
	}
	// Whoever presses a button means the VM, in whatever state it has got to meanwhile.
	await call("POST", path("vms", vm.name, action), undefined, any).catch(say)
}

// actions are buttons for what the VM's state allows, at most so many.
export function actions(vm, most = list.length) {
	if (!may("operate")) return []
	return list.filter(([, , can]) => can(vm)).slice(0, most)
		.map(([name, label]) => button(label, e => { e.stopPropagation(); act(vm, name) }, {class: name === "start" || name === "resume" ? "main" : ""}))
}

// move sends a running VM to another node, after that has said that nothing is in the way.
export async function move(vm) {
	const others = await get("cluster").then(c => c.members.filter(m => m.name !== (vm.node ?? state.node.name) && !m.witness && !m.problem), () => []) // it is in none
	const to = others.length ? h("select", null, others.map(m => h("option", {value: m.name}, `${m.name}, ${size(m.memory.free)} free`)))
		: h("input", {required: true, maxlength: 255, placeholder: "address of the node", autocapitalize: "none", spellcheck: "false"})
	if (!others.length) to.value = localStorage.getItem("moved to") ?? ""
	const postCopy = h("input", {type: "checkbox"})
	const yes = await ask(`Migrate ${vm.name} to another node`, h("div", null, h("label", null, "To", to),
		h("label", {class: "check"}, postCopy, "Use post-copy if it does not converge; a failure of either node then crashes it"),
		h("p", {class: "hint"}, vm.protected ? "It runs on meanwhile." : "It runs on meanwhile. Its volumes and its definition go with it.")), "Migrate", {result: async () => {
		const there = to.value.trim(), options = postCopy.checked ? {"post-copy": true} : {}
		await finished((await call("POST", at(vm.node) + path("vms", vm.name, "move"), {to: there, check: true, ...options}, any)).id, at(vm.node))
		if (!others.length) localStorage.setItem("moved to", there)
		await send(vm, there, options)
	}})
	if (yes) say(`${vm.name} is on its way.`)
}

// clone makes a VM like one that does not run, with copies of its volumes.
export async function clone(vm) {
	const name = h("input", {value: `${vm.name}-2`, required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, autocapitalize: "none", spellcheck: "false"})
	const address = vm.definition["cloud-init"]?.address
	const yes = await ask(`Clone ${vm.name}`, h("div", null, h("label", null, "Name", name),
		h("p", {class: "hint"}, "It gets copies of the volumes, and is off at first."),
		address && h("p", {class: "hint"}, `It has the same address, ${address.join(", ")}. Change that before it starts.`)), "Clone",
	{result: () => call("POST", path("vms", vm.name, "clone"), {name: name.value}, any)})
	if (yes) say(`${name.value} is being made.`)
}

// moveDisk gives a disk of a VM another backend, also while the VM runs.
export async function moveDisk(vm, disk) {
	const kind = h("select", null, [["volume", "New volume (POOL/NAME)"], ["san", "LUN (SAN/NUMBER)"], ["device", "Disk of the machine"]].map(([value, label]) => h("option", {value}, label)))
	const name = h("input", {required: true, maxlength: 255, autocapitalize: "none", spellcheck: "false"})
	const erase = h("input", {type: "checkbox"}), trash = h("input", {type: "checkbox"})
	const yes = await ask(`Move disk ${disk} of ${vm.name}`, h("div", null, h("label", null, "To", kind), h("label", null, "Name", name),
		h("label", {class: "check"}, erase, "Erase what the LUN or disk holds"),
		vm.definition.disks[disk].volume && h("label", {class: "check"}, trash, "Move the old volume to the trash")), "Move",
	{result: () => call("POST", path("vms", vm.name, "disks", String(disk), "move"), {[kind.value]: name.value.trim(), erase: erase.checked, "delete-source": trash.checked}, any)})
	if (yes) say(`Disk ${disk} of ${vm.name} is being moved.`)
}

// remove deletes a VM that is off.
export async function remove(vm) {
	const yes = await ask(`Delete ${vm.name}?`, "Its definition and its RAM disks are lost. Volumes and disks of the machine stay.", "Delete",
		{danger: true, result: () => call("DELETE", path("vms", vm.name), undefined, vm.version)})
	if (yes) location.hash = "#/vms"
}
