// The form that makes a VM, and the one that changes it.
import {button, fill, h, to} from "./dom.js"
import {call, get, path} from "./api.js"
import {state, vms} from "./state.js"
import {say} from "./talk.js"
import {bytes, field, fileFor, named, select, volumeName} from "./app/fields.js"
import {cdromRow, firmwareFields} from "./app/firmware.js"
import {isDynamic, memoryFields} from "./app/memory.js"
import {upload} from "./upload.js"

const MiB = 2 ** 20
const GiB = 2 ** 30

// diskRow is one disk of the form. The disk {new: true} proposes a new volume.
function diskRow(disk, choice) {
	const kinds = [["volume", "Volume that is there"], ["new", "New volume"], ["upload", "Image from this PC"], ["image", "Image of the bundle"], ["device", "Disk of the machine"], ["san", "LUN"], ["ram", "Empty RAM disk"]]
		.filter(([k]) => k === "volume" ? choice.volumes.length || disk.volume : k === "new" || k === "upload" ? choice.pools.length : k === "image" ? choice.files.length : k === "device" ? choice.disks.length || disk.device : k === "san" ? disk.san : true)
	const kind = select(kinds, ["volume", "device", "san", "image", "ram", "new"].find(k => disk[k]) ?? kinds[0][0], {"aria-label": "Kind of disk", onchange: () => draw()})
	const more = h("span", {class: "fields"})
	let read = () => ({})
	let propose = () => {}
	const draw = () => {
		const pool = select(named(choice.pools), null, {"aria-label": "Pool"})
		const name = volumeName()
		propose = () => {}
		const forms = {
			volume() {
				const s = select(named(choice.volumes, disk.volume), disk.volume, {"aria-label": "Volume"})
				return [[s], () => ({volume: s.value})]
			},
			device() {
				const s = select(named(choice.disks, disk.device), disk.device, {"aria-label": "Disk"})
				return [[s], () => ({device: s.value})]
			},
			san() {
				const n = h("input", {value: disk.san, required: true, placeholder: "array/1", "aria-label": "SAN and LUN"})
				return [[n], () => ({san: n.value})]
			},
			image() {
				const s = select(named(choice.files, disk.image), disk.image, {"aria-label": "Image"})
				return [[s], () => ({image: s.value})]
			},
			ram() {
				const n = bytes(disk.ram ?? 64 * MiB, 4096)
				return [[n.element], () => ({ram: n.value})]
			},
			new() {
				const n = bytes(32 * GiB, 4096)
				let typed = false
				name.addEventListener("input", () => { typed = true })
				propose = (vm, gibibytes) => {
					if (disk.new && !typed) name.value = vm
					n.raise(gibibytes)
				}
				return [[pool, name, n.element], async () => {
					const volume = `${pool.value}/${name.value}`
					await call("POST", "volumes", {name: volume, size: n.value})
					return {volume}
				}]
			},
			upload() {
				const file = fileFor(name, "Disk image")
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
		// propose gives a new volume the name of its VM, and a least size in GiB.
		propose: (vm, gibibytes) => propose(vm, gibibytes),
		// What the form does not show of a disk stays as it is.
		async value() {
			const {volume, device, san, image, ram, new: _, ...rest} = disk
			return {...rest, ...await read()}
		},
	}
	return row
}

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
	const d = old?.next ?? old?.definition ?? {
		memory: GiB, vcpus: 1, firmware: "uefi", kernel: like.kernel, initrd: like.initrd, cmdline: like.cmdline, autostart: true,
		disks: pools.some(p => !p.problem) ? [{new: true}] : [], cdroms: [{}], nics: networks.length ? [{network: networks[0].name}] : [],
	}
	const names = files.map(f => f.name)
	const choice = {
		files: names, pools: pools.filter(p => !p.problem).map(p => p.name),
		allVolumes: volumes.map(v => v.name), volumes: volumes.filter(v => !v["in-use"] && !v.template).map(v => v.name), disks: disks.filter(x => !x.user).map(x => x.name),
	}
	const id = h("input", {value: name ?? "", disabled: !!name, required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._-]*", maxlength: 63, autofocus: !name, autocapitalize: "none", spellcheck: "false"})
	const cpus = h("input", {type: "number", min: 1, max: 64, required: true, value: d.vcpus ?? 1})
	const memory = bytes(d.memory, 2 * MiB)
	const dynamic = memoryFields(d, () => memory.value)
	const boots = [...names, ...volumes.map(v => "volume:" + v.name)]
	const kernel = select([["", "Installed on the first disk"], ...named(boots, d.kernel)], d.kernel)
	const initrd = select([["", "none"], ...named(boots, d.initrd)], d.initrd ?? "")
	const cmdline = h("input", {value: d.cmdline ?? "", maxlength: 2047, autocapitalize: "none", spellcheck: "false"})
	const ramDisk = field("Initial RAM disk", initrd)
	const hint = h("small")
	const loaded = h("div", null, field("Kernel", kernel, "A file of the bundle, or a volume that was made of one."), ramDisk, h("label", null, h("span", null, "Command line"), cmdline, hint))
	const system = firmwareFields(d, () => {
		if (!name && system.isWindows()) { // what Windows 11 asks for
			cpus.value = Math.max(2, cpus.value)
			memory.raise(4)
			drives.all[0]?.propose(id.value, 64)
		}
		adapt()
	})
	id.addEventListener("input", () => drives.all[0]?.propose(id.value, 0))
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
		loaded.hidden = system.hasFirmware()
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
	const cdroms = list("CD drives", "Add a CD drive", drive => cdromRow(drive, choice), d.cdroms ?? [])
	const cards = list("NICs", "Add a NIC", nic => {
		const network = select(named(networks.map(n => n.name), nic.network), nic.network, {"aria-label": "Network", required: true})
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
			const next = {...d, name: id.value, vcpus: +cpus.value, memory: memory.value, kernel: kernel.value, initrd: kernel.value && initrd.value, cmdline: cmdline.value, autostart: autostart.checked, disks: [], cdroms: [], nics: cards.all.map(c => c.value())}
			if (!name && state.vms.has(next.name)) throw new Error(`There is a VM ${next.name} already. Choose another name.`)
			for (const [rows, values] of [[drives, next.disks], [cdroms, next.cdroms]]) {
				for (const row of rows.all) {
					const value = await row.value()
					values.push(value)
					// If something later fails, the volume is there and must not be made twice.
					if (value.volume) row.value = async () => value
				}
			}
			// The empty drive that a new VM begins with is of no use without firmware.
			if (!name && !system.hasFirmware()) next.cdroms = next.cdroms.filter(drive => Object.keys(drive).length)
			if (name) {
				await call("PUT", path("vms", name), system.apply(dynamic.apply(next)), old.version)
				if (state.vms.get(name)?.state === "running") say(`${isDynamic(old.definition) ? "Minimum, buffer and weight apply at once. Other changes" : "Changes"} take effect at the VM's next start.`)
			} else {
				await call("POST", "vms", system.apply(dynamic.apply(next)))
				if (now.checked) await call("POST", path("vms", next.name, "start"), undefined, "*").catch(say)
			}
			location.hash = !name && system.hasFirmware() ? to("vms", next.name, "screen") : to("vms", next.name)
		} catch (e) {
			wrong.textContent = e.message
			wrong.scrollIntoView({block: "nearest"})
		} finally {
			save.disabled = false
		}
	}},
	field("Name", id), field("Processors", cpus), field("Memory", memory.element), dynamic.element,
	system.elements, loaded, drives.element, cdroms.element, cards.element,
	h("label", {class: "check"}, autostart, "Start with the node"), !name && h("label", {class: "check"}, now, "Start now"),
	wrong, h("div", {class: "buttons"}, h("a", {class: "button", href: name ? to("vms", name) : to("vms")}, "Cancel"), save))
}

