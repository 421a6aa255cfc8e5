// The list of the devices from which a VM's firmware boots.
import {useLayoutEffect, useRef} from "preact/hooks"
import type {Schema} from "../api"
import {words} from "../format"
import {Button} from "../ui/parts"
import {nicPort, sourceOf} from "./devices"

const usual = "disk, cdrom"

// devicesOf describes the devices by the names that boot-order has for them.
const devicesOf = (d: Schema["Definition"]) =>
	new Map<string, string>([
		...(d.disks ?? []).map((disk, i) => [`disk${i}`, `Disk ${i}: ${sourceOf(disk)}`] as const),
		...(d.cdroms ?? []).map((drive, i) => [`cdrom${i}`, `CD drive ${i}: ${sourceOf(drive) || "empty"}`] as const),
		...(d.nics ?? []).map((nic, i) => [`nic${i}`, `NIC ${i}: ${nicPort(nic)}`] as const),
	])

// BootOrder edits the value of boot-order. The ticked devices come first, and
// can be reordered by dragging or with buttons.
export function BootOrder({of, value, set}: {of: Schema["Definition"]; value: string; set(order: string): void}) {
	const devices = devicesOf(of),
		names = [...devices.keys()],
		dragged = useRef("")
	const order = [
		...new Set(words(value || usual).flatMap(w => names.filter(name => name === w || name.replace(/\d+$/, "") === w))),
	]
	const put = (list: string[]) => set(list.join(", "))
	const without = (name: string) => order.filter(x => x !== name)
	const move = (name: string, to: number) => {
		if (name && to >= 0 && to < order.length) put([...without(name).slice(0, to), name, ...without(name).slice(to)])
	}
	// A row that changes its place loses the keyboard.
	const focused = document.activeElement
	useLayoutEffect(() => {
		if (focused instanceof HTMLElement && focused.closest(".order")) focused.focus()
	}, [value])
	return (
		<fieldset>
			<legend>Boot order</legend>
			<ol class="order">
				{[...order, ...names.filter(name => !order.includes(name))].map((name, i) => {
					const boots = i < order.length
					return (
						<li
							key={name}
							draggable={boots}
							onDragStart={() => (dragged.current = name)}
							onDragEnd={() => (dragged.current = "")}
							onDragOver={e => {
								if (boots && dragged.current) e.preventDefault()
							}}
							onDrop={() => move(dragged.current, i)}
						>
							<label class="check">
								<input
									type="checkbox"
									checked={boots}
									disabled={boots && order.length === 1}
									onChange={() => put(boots ? without(name) : [...order, name])}
								/>
								<span>{devices.get(name)}</span>
							</label>
							{boots && (
								<>
									<Button look="quiet" label={`Move ${name} up`} run={() => move(name, i - 1)}>
										↑
									</Button>
									<Button look="quiet" label={`Move ${name} down`} run={() => move(name, i + 1)}>
										↓
									</Button>
								</>
							)}
						</li>
					)
				})}
			</ol>
		</fieldset>
	)
}
