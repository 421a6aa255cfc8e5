// Pools, their volumes, and the machine's disks.
import {button, fill, h, table} from "./dom.js"
import {base, call, get, path} from "./api.js"
import {listen, may} from "./state.js"
import {size} from "./format.js"
import {ask, say} from "./talk.js"
import {volumeName} from "./app/images.js"
import {upload} from "./upload.js"

const GiB = 2 ** 30

export function storageView() {
	const place = h("div")
	const trash = h("section", {class: "trash"})
	const load = async () => {
		// It is compiled, so a build without the compiler lacks it; the rest of the page works then.
		import("./app/trash.js").then(m => m.showTrash(trash)).catch(say)
		try {
			const [pools, volumes, disks] = await Promise.all([get("pools"), get("volumes"), get("disks")])
			fill(place, pools.map(p => pool(p, volumes.filter(v => v.name.startsWith(p.name + "/")))),
				!pools.length && h("p", {class: "none"}, "No pool is defined. A pool is a disk or partition that holds volumes: name one under pools in ringo.yaml."),
				pools.length > 0 && trash,
				h("section", null, h("h2", null, "Disks of the machine"), table(["Name", "Size", "Model", "Label", "Used by"],
					disks.map(d => [d.name, size(d.size), d.model ?? "", [d.label, ...(d["stable-names"] ?? []), ...(d.paths ?? []).map(p => `${p.portal} ${p.state}`)].filter(Boolean).join(", "), d.user ?? ""]), "No driver has found a disk in this machine.")))
		} catch (e) {
			say(e)
		}
	}
	const close = listen(kind => { if (kind === "changed") load() })
	load()
	return {title: "Storage", close, element: h("div", null, h("div", {class: "head"}, h("h1", null, "Storage")), place)}
}

function pool(p, volumes) {
	const change = may("administer")
	const used = p.size - p.free
	return h("section", null,
		h("div", {class: "head"}, h("h2", null, `Pool ${p.name}`), h("span", {class: "hint"}, `on ${p.device}`),
			change && !p.problem && [button("New volume", () => create(p)), button("Upload an image", () => send(p))],
			change && p.problem && button("Make the pool", () => format(p))),
		p.problem ? h("p", {class: "wrong"}, p.problem) : [
			h("div", {class: "used"}, h("meter", {min: 0, max: p.size, high: 0.85 * p.size, value: used, "aria-label": "Used"}), `${size(used)} of ${size(p.size)} used`),
			p.warning && h("p", {class: "wrong"}, `The pool is ${p.warning}.`),
			table(["Volume", "Size", "Used", "", ""], volumes.map(v => [
				v.name.slice(p.name.length + 1), size(v.size), size(v.used), [v["in-use"] && "in use", ...v["used-by"] ?? []].filter(Boolean).join(", "),
				change ? h("span", {class: "buttons"}, !v.snapshot && button("Resize", () => resize(v)),
					h("a", {class: "button", href: `${base("volumes")}${path("volumes", v.name)}/content`, download: v.name.replace("/", "-") + ".img"}, "Download"),
					!v["in-use"] && button("Delete", () => remove(v))) : "",
			]), "It has no volumes yet."),
		])
}

const gigabytes = n => h("input", {type: "number", min: 0.01, step: "any", required: true, value: +(n / GiB).toFixed(2)})
const toBytes = input => Math.round(input.value * GiB / 4096) * 4096

function nameField() {
	return h("input", {required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, autocapitalize: "none", spellcheck: "false"})
}

function create(p) {
	const name = nameField()
	const n = gigabytes(8 * GiB)
	ask(`New volume in ${p.name}`, h("div", null, h("label", null, "Name", name), h("label", null, "Size in GiB", n),
		h("p", {class: "hint"}, "It takes space only where something was written.")), "Create",
	{result: () => call("POST", "volumes", {name: `${p.name}/${name.value}`, size: toBytes(n)})})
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
	ask(`Resize ${v.name}`, h("div", null, h("label", null, "Size in GiB", n), h("p", {class: "hint"}, "What lies behind a smaller size is cut off.")), "Resize", {
		result: () => {
			const caveat = "But a pool with 1,024 volumes, or whose journal is full of snapshots, keeps no copy: then this cannot be undone."
			if (toBytes(n) < v.size && !confirm(`Cut off the end of ${v.name}? ${aftermath(v)} ${caveat}`)) throw new Error("Nothing was changed.")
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
