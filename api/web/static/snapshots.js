// What a VM was: its snapshots, on its page.
import {button, fill, h, table} from "./dom.js"
import {any, call, get, path} from "./api.js"
import {may} from "./state.js"
import {size} from "./format.js"
import {ask, say} from "./talk.js"

// snapshots is the part of a VM's page about them. load brings it up to date.
export function snapshots(name) {
	const place = h("div")
	const load = async () => {
		const all = await get(path("vms", name, "snapshots"))
		fill(place, table(["Name", "Made", "It was", "Used", ""], all.map(s => [
			s.name, new Date(s.made).toLocaleString(), s.memory ? "on" : "off", size(s.takes),
			may("administer") ? h("span", {class: "buttons"}, button("Revert", () => revert(name, s)), button("Delete", () => remove(name, s))) : "",
		]), "It has no snapshots."))
	}
	return {load, element: h("section", {class: "whole"},
		h("div", {class: "head"}, h("h2", null, "Snapshots"), may("operate") && button("Take a snapshot", () => take(name))), place)}
}

async function take(vm) {
	const name = h("input", {required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 57 - vm.length, autocapitalize: "none", spellcheck: "false"})
	name.value = new Date().toISOString().slice(0, 16).replace(":", "").replace("T", "-")
	const yes = await ask(`Take a snapshot of ${vm}`, h("div", null, h("label", null, "Name", name),
		h("p", {class: "hint"}, "It has the definition, the disks, and the memory of a running VM. The VM runs on meanwhile.")), "Take",
	{result: () => call("POST", path("vms", vm, "snapshots"), {name: name.value}, any)})
	if (yes) say(`The snapshot of ${vm} is being made.`)
}

async function revert(vm, s) {
	const yes = await ask(`Revert ${vm} to ${s.name}?`, "All that was changed since then is lost: definition, disks and memory." +
		(s.memory ? " The guest's clock will be behind by the age of the snapshot; set it in the guest." : ""), "Revert",
		{danger: true, result: () => call("POST", path("vms", vm, "snapshots", s.name, "revert"), undefined, any)})
	if (yes) say(`${vm} goes back to ${s.name}.`)
}

const remove = (vm, s) => ask(`Delete the snapshot ${s.name}?`, `${vm} stays as it is.`, "Delete",
	{danger: true, result: () => call("DELETE", path("vms", vm, "snapshots", s.name), undefined, any)})
