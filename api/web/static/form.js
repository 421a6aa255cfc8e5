// The form that makes a VM, and the one that changes it.
import {button, fill, h, to} from "./dom.js"
import {call, get, path} from "./api.js"
import {state, vms} from "./state.js"
import {say} from "./talk.js"
import {upload} from "./upload.js"

const MiB = 2 ** 20
const GiB = 2 ** 30

// field is a label with what is filled in, and a word of help.
const field = (label, input, help) => h("label", null, h("span", null, label), input, help && h("small", null, help))

const select = (options, value, props) => {
	const s = h("select", props, options.map(([v, label]) => h("option", {value: v}, label)))
	s.value = value ?? options[0]?.[0] ?? ""
	return s
}

// bytes is a number with its unit.
function bytes(value, least) {
	const unit = select([[MiB, "MiB"], [GiB, "GiB"]], value % GiB ? MiB : GiB, {"aria-label": "Unit"})
	const number = h("input", {type: "number", min: 0, step: "any", required: true, value: value / unit.value})
	return {element: h("span", {class: "bytes"}, number, unit), get value() {
		return Math.max(least, Math.round(number.value * unit.value / least) * least)
	}}
}

// diskRow is one disk of the form.
function diskRow(disk, choice) {
	const kinds = [["volume", "Volume that is there"], ["new", "New volume"], ["upload", "Image from this PC"], ["image", "Image of the bundle"], ["device", "Disk of the machine"], ["san", "LUN"], ["ram", "Empty RAM disk"]]
		.filter(([k]) => k === "volume" ? choice.volumes.length || disk.volume : k === "new" || k === "upload" ? choice.pools.length : k === "image" ? choice.files.length : k === "device" ? choice.disks.length || disk.device : k === "san" ? disk.san : true)
	const kind = select(kinds, ["volume", "device", "san", "image", "ram"].find(k => disk[k]) ?? kinds[0][0], {"aria-label": "Kind of disk", onchange: () => draw()})
	const more = h("span", {class: "fields"})
	let read = () => ({})
	const named = list => list.map(n => [n, n])
	const draw = () => {
		const pool = select(named(choice.pools), null, {"aria-label": "Pool"})
		const name = h("input", {placeholder: "name of the volume", required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, "aria-label": "Name of the volume"})
		const forms = {
			volume() {
				const s = select(named(with_(choice.volumes, disk.volume)), disk.volume, {"aria-label": "Volume"})
				return [[s], () => ({volume: s.value})]
			},
			device() {
				const s = select(named(with_(choice.disks, disk.device)), disk.device, {"aria-label": "Disk"})
				return [[s], () => ({device: s.value})]
			},
			san() {
				const n = h("input", {value: disk.san, required: true, placeholder: "array/1", "aria-label": "SAN and LUN"})
				return [[n], () => ({san: n.value})]
			},
			image() {
				const s = select(named(with_(choice.files, disk.image)), disk.image, {"aria-label": "Image"})
				return [[s], () => ({image: s.value})]
			},
			ram() {
				const n = bytes(disk.ram ?? 64 * MiB, 4096)
				return [[n.element], () => ({ram: n.value})]
			},
			new() {
				const n = bytes(8 * GiB, 4096)
				return [[pool, name, n.element], async () => {
					const volume = `${pool.value}/${name.value}`
					await call("POST", "volumes", {name: volume, size: n.value})
					return {volume}
				}]
			},
			upload() {
				const file = h("input", {type: "file", required: true, "aria-label": "Disk image", onchange: () => {
					name.value ||= file.files[0]?.name.replace(/\.[^.]*$/, "").replace(/[^A-Za-z0-9._-]/g, "-").replace(/^[^A-Za-z0-9]+/, "") ?? ""
				}})
				return [[file, pool, name], () => upload(file.files[0], `${pool.value}/${name.value}`).then(volume => ({volume}))]
			},
		}
		const [fields, get] = forms[kind.value]()
		fill(more, fields)
		read = get
	}
	draw()
	const row = {
		element: h("div", {class: "row"}, kind, more, button("Remove", () => row.remove(), {class: "quiet"})),
		remove() {},
		// What the form does not show of a disk stays as it is.
		async value() {
			const {volume, device, image, ram, ...rest} = disk
			return {...rest, ...await read()}
		},
	}
	return row
}

const with_ = (list, one) => one && !list.includes(one) ? [one, ...list] : list

// list is a part of the form to which rows are added.
function list(title, add, make, items, changed = () => {}) {
	const place = h("div")
	const all = []
	const put = item => {
		const row = make(item)
		row.remove = () => {
			all.splice(all.indexOf(row), 1)
			row.element.remove()
			changed()
		}
		all.push(row)
		place.append(row.element)
		changed()
	}
	items.forEach(put)
	return {element: h("fieldset", null, h("legend", null, title), place, button(add, () => put({}))), all}
}

export function vmForm(name) {
	const title = name ? `Edit ${name}` : "New VM"
	const element = h("div", null, h("h1", null, title), h("p", null, "Loading..."))
	make(name).then(form => fill(element, h("h1", null, title), form)).catch(e => {
		fill(element, h("h1", null, title), h("p", {class: "wrong", role: "alert"}, e.message))
	})
	return {title, element}
}

async function make(name) {
	const [files, volumes, pools, disks, networks, old] = await Promise.all([
		get("files"), get("volumes"), get("pools"), get("disks"), get("networks"), name && get(path("vms", name)),
	])
	// A new VM begins as one that works.
	const like = old?.definition ?? vms()[0]?.definition ?? {}
	const d = old?.next ?? old?.definition ?? {memory: 512 * MiB, vcpus: 1, kernel: like.kernel, initrd: like.initrd, cmdline: like.cmdline, autostart: true, disks: [], nics: networks.length ? [{network: networks[0].name}] : []}
	const names = files.map(f => f.name)
	const choice = {
		files: names, pools: pools.filter(p => !p.problem).map(p => p.name),
		volumes: volumes.filter(v => !v["in-use"]).map(v => v.name), disks: disks.filter(x => !x.user).map(x => x.name),
	}
	const id = h("input", {value: name ?? "", disabled: !!name, required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, autofocus: !name, autocapitalize: "none", spellcheck: "false"})
	const cpus = h("input", {type: "number", min: 1, max: 64, required: true, value: d.vcpus ?? 1})
	const memory = bytes(d.memory, 2 * MiB)
	const boots = [...names, ...volumes.map(v => "volume:" + v.name)]
	const kernel = select([["", "Installed on the first disk"], ...with_(boots, d.kernel).map(n => [n, n])], d.kernel)
	const initrd = select([["", "none"], ...with_(boots, d.initrd).map(n => [n, n])], d.initrd ?? "")
	const cmdline = h("input", {value: d.cmdline ?? "", maxlength: 2047, autocapitalize: "none", spellcheck: "false"})
	const ramDisk = field("Initial RAM disk", initrd)
	const hint = h("small")
	const boot = [kernel, initrd, cmdline]
	let chosen = !!name
	boot.forEach(x => x.addEventListener("change", () => {
		chosen = true
		adapt()
	}))
	// Until somebody chooses, a new VM with a disk boots what is on it.
	const adapt = () => {
		const disks = drives?.all.length
		if (!chosen) boot.forEach((x, i) => { x.value = disks ? "" : [d.kernel, d.initrd, d.cmdline][i] ?? "" })
		ramDisk.hidden = !kernel.value
		hint.textContent = kernel.value ? "root=/dev/vda makes the first disk Linux's root." : "Is added to what the disk says itself."
	}
	const autostart = h("input", {type: "checkbox"})
	autostart.checked = d.autostart
	const now = h("input", {type: "checkbox"})
	now.checked = true
	let drives = null
	drives = list("Disks", "Add a disk", disk => diskRow(disk, choice), d.disks, () => adapt())
	adapt()
	const cards = list("NICs", "Add a NIC", nic => {
		const network = select(with_(networks.map(n => n.name), nic.network).map(n => [n, n]), nic.network, {"aria-label": "Network", required: true})
		const row = {element: h("div", {class: "row"}, network, button("Remove", () => row.remove(), {class: "quiet"})), value: () => ({...nic, network: network.value})}
		return row
	}, d.nics)
	const wrong = h("p", {class: "wrong", role: "alert"})
	const save = h("button", {class: "main"}, name ? "Save" : "Create")
	return h("form", {class: "form", onsubmit: async e => {
		e.preventDefault()
		save.disabled = true
		wrong.textContent = ""
		try {
			const next = {...d, name: id.value, vcpus: +cpus.value, memory: memory.value, kernel: kernel.value, initrd: kernel.value && initrd.value, cmdline: cmdline.value, autostart: autostart.checked, disks: [], nics: cards.all.map(c => c.value())}
			if (!name && state.vms.has(next.name)) throw new Error(`There is a VM ${next.name} already. Choose another name.`)
			for (const row of drives.all) {
				const disk = await row.value()
				next.disks.push(disk)
				// If something later fails, the volume is there and must not be made twice.
				if (disk.volume) row.value = async () => disk
			}
			if (name) {
				await call("PUT", path("vms", name), next, old.version)
				if (state.vms.get(name)?.state === "running") say("Changes take effect at the VM's next start.")
			} else {
				await call("POST", "vms", next)
				if (now.checked) await call("POST", path("vms", next.name, "start"), undefined, "*").catch(say)
			}
			location.hash = to("vms", next.name)
		} catch (e) {
			wrong.textContent = e.message
			wrong.scrollIntoView({block: "nearest"})
		} finally {
			save.disabled = false
		}
	}},
	field("Name", id), field("Processors", cpus), field("Memory", memory.element),
	field("Kernel", kernel, "A file of the bundle, or a volume that was made of one."), ramDisk, h("label", null, h("span", null, "Command line"), cmdline, hint),
	drives.element, cards.element,
	h("label", {class: "check"}, autostart, "Start with the node"), !name && h("label", {class: "check"}, now, "Start now"),
	wrong, h("div", {class: "buttons"}, h("a", {class: "button", href: name ? to("vms", name) : to("vms")}, "Cancel"), save))
}

