// Pools, their volumes, and the machine's disks.
import {button, h, refill, table} from "./dom.js"
import {base, call, get, path} from "./api.js"
import {listen, may, state} from "./state.js"
import {size} from "./format.js"
import {ask, say} from "./talk.js"
import {volumeName} from "./app/images.js"
import {addLUN, copiesField, copiesOf, createPool, kindOf, poolHealth, volumeButtons} from "./app/pools.js"
import {upload} from "./upload.js"

const GiB = 2 ** 30

export function storageView() {
	const place = h("div")
	const trash = h("section", {class: "trash"})
	const head = h("div", {class: "head"}, h("h1", null, "Storage"))
	let shown = ""
	let known = null // the request for the volumes, until they change
	const show = async () => {
		// It is compiled, so a build without the compiler lacks it; the rest of the page works then.
		if (!known) import("./app/trash.js").then(m => m.showTrash(trash)).catch(say)
		try {
			const [list, volumes, disks] = await Promise.all([get("pools"), known ??= get("volumes"), get("disks")])
			// A pool that was deleted meanwhile is left out.
			const details = p => get(path("pools", p.name)).catch(e => { if (e.status !== 404) throw e })
			const pools = (await Promise.all(list.map(p => p.cluster ? details(p) : p))).filter(Boolean)
			const now = JSON.stringify([pools, volumes, disks], (key, value) => key === "redirected" ? undefined : value)
			if (now === shown) return
			shown = now
			const usable = pools.filter(p => !p.problem).map(p => p.name)
			refill(place, pools.map(p => pool(p, volumes.filter(v => v.name.startsWith(p.name + "/")), usable)),
				!pools.length && h("p", {class: "none"}, "No pool is defined. A pool is a disk or partition that holds volumes: name one under pools in ringo.yaml."),
				pools.length > 0 && trash,
				h("section", null, h("h2", null, "Disks of the machine"), table(["Name", "Size", "Model", "Label", "Used by"],
					disks.map(d => [d.name, size(d.size), d.model ?? "", [d.label, ...(d["stable-names"] ?? []), ...(d.paths ?? []).map(p => `${p.portal} ${p.state}`)].filter(Boolean).join(", "), d.user ?? ""]), "No driver has found a disk in this machine.")))
		} catch (e) {
			known = null
			say(e)
		}
	}
	// Events that come during a load cause one more.
	let loads = Promise.resolve()
	let queued = false
	const load = () => {
		if (queued) return
		queued = true
		loads = loads.then(() => {
			queued = false
			return show()
		})
	}
	const end = listen(kind => {
		if (kind !== "changed") return
		known = null
		load()
	})
	// No event tells that another node has lost a path, or its last route.
	const timer = setInterval(() => { if (state.connected && !document.hidden && place.querySelector(".routes")) load() }, 5000)
	const close = () => {
		end()
		clearInterval(timer)
	}
	load()
	// Only a node of a cluster answers.
	if (may("administer")) get("cluster").then(() => head.append(button("New cluster pool", createPool)), () => {})
	return {title: "Storage", close, element: h("div", null, head, place)}
}

// pool shows one with its volumes. usable are the names of the pools that can take a clone.
function pool(p, volumes, usable) {
	const change = may("administer")
	const used = p.size - p.free
	const copies = cell => p.cluster ? [cell] : []
	return h("section", {"data-pool": p.name},
		h("div", {class: "head"}, h("h2", null, `Pool ${p.name}`), h("span", {class: "hint"}, p.cluster ? `of the cluster, ${p.copies === 1 ? "1 copy" : `${p.copies} copies`} of new volumes` : `on ${p.device}`),
			change && !p.problem && [button("New volume", () => create(p)), button("Upload an image", () => send(p))],
			change && (p.cluster ? button("Add a LUN", () => addLUN(p.name)) : p.problem && button("Make the pool", () => format(p)))),
		p.problem ? h("p", {class: "wrong"}, p.problem) : [
			h("div", {class: "used"}, h("meter", {min: 0, max: p.size, high: 0.85 * p.size, value: used, "aria-label": "Used"}), `${size(used)} of ${size(p.size)} used`),
			p.warning && h("p", {class: "wrong"}, `The pool is ${p.warning}.`),
		],
		p.cluster && poolHealth(p),
		!p.problem && table(["Volume", "Size", "Used", ...copies("Copies"), "", ""], volumes.map(v => [
			v.name.slice(p.name.length + 1), size(v.size), size(v.used), ...copies(copiesOf(v)),
			[kindOf(v), v["in-use"] && (v.owner ? `in use on ${v.owner}` : "in use"), ...v["used-by"] ?? []].filter(Boolean).join(", "),
			change ? h("span", {class: "buttons"}, !v.snapshot && !v.template && !v.swap && button("Resize", () => resize(v)),
				h("a", {class: "button", href: `${base("volumes")}${path("volumes", v.name)}/content`, download: v.name.replace("/", "-") + ".img"}, "Download"),
				volumeButtons(v, usable), !v["in-use"] && button("Delete", () => remove(v))) : "",
		]), "It has no volumes yet."))
}

const gigabytes = n => h("input", {type: "number", min: 0.01, step: "any", required: true, value: +(n / GiB).toFixed(2)})
const toBytes = input => Math.round(input.value * GiB / 4096) * 4096

function nameField() {
	return h("input", {required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, autocapitalize: "none", spellcheck: "false"})
}

function create(p) {
	const name = nameField()
	const n = gigabytes(8 * GiB)
	const copies = copiesField(`${p.copies}, as the pool says`)
	ask(`New volume in ${p.name}`, h("div", null, h("label", null, "Name", name), h("label", null, "Size in GiB", n), p.cluster && copies.element,
		h("p", {class: "hint"}, "It takes space only where something was written.")), "Create",
	{result: () => call("POST", "volumes", {name: `${p.name}/${name.value}`, size: toBytes(n), copies: copies.value()})})
}

async function send(p) {
	const name = nameField()
	const file = h("input", {type: "file", required: true, multiple: true, onchange: () => { name.value ||= volumeName(file.files) }})
	const hint = h("p", {class: "hint"}, "ISO, raw, qcow2, VMDK, VHD, VHDX or VDI, also compressed. For a VMDK of several files, choose them all.")
	const go = await ask(`Upload a disk image to ${p.name}`, h("div", null, h("label", null, "Image", file), hint, h("label", null, "Name of the volume", name)), "Upload")
	if (go) upload(file.files, `${p.name}/${name.value}`).then(v => say(`${v} is there.`), say)
}

// aftermath says whom a deletion or a shrink affects, and how it is undone.
function aftermath(v) {
	const users = v["used-by"] ? `VMs that use it: ${v["used-by"].join(", ")}. ` : ""
	return users + (v.snapshot ? "All that is on it is lost." : "ringoctl volume restore brings it back for a day, or until the pool needs the space.")
}

function resize(v) {
	const n = gigabytes(v.size)
	const hint = v.copies ? "A volume of a cluster pool can only grow." : "What lies behind a smaller size is cut off."
	ask(`Resize ${v.name}`, h("div", null, h("label", null, "Size in GiB", n), h("p", {class: "hint"}, hint)), "Resize", {
		result: () => {
			const caveat = "But a pool with 1,024 volumes, or whose journal is full of snapshots, keeps no copy: then this cannot be undone."
			if (toBytes(n) < v.size && !v.copies && !confirm(`Cut off the end of ${v.name}? ${aftermath(v)} ${caveat}`)) throw new Error("Nothing was changed.")
			return call("PATCH", path("volumes", v.name), {size: toBytes(n)}, v.version)
		},
	})
}

function remove(v) {
	ask(`Delete ${v.name}?`, aftermath(v), "Delete", {danger: true, result: () => call("DELETE", path("volumes", v.name), undefined, v.version)})
}

function format(p) {
	const erase = h("input", {type: "checkbox"})
	ask(`Make the pool ${p.name} on ${p.device}?`, h("label", {class: "check"}, erase, "Also if there is data on it, which is lost"), "Make it",
		{danger: true, result: () => call("POST", path("pools", p.name, "create"), {erase: erase.checked})})
}
