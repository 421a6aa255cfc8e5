// The parts of forms.
import {h, type Child, type Props} from "../dom.js"

// field is a label with what is filled in, and a word of help.
export const field = (label: string, input: Child, help?: string): HTMLElement =>
	h("label", null, h("span", null, label), input, help && h("small", null, help))

// select is a list of values with their labels. Without a value the first is chosen.
export function select(options: [string, string][], value?: string | null, props?: Props): HTMLSelectElement {
	const s = h("select", props, options.map(([v, label]) => h("option", {value: v}, label)))
	s.value = value ?? options[0]?.[0] ?? ""
	return s
}

// named makes options of names; current is added if it is not among them.
export function named(names: string[], current?: string): [string, string][] {
	return (current && !names.includes(current) ? [current, ...names] : names).map(n => [n, n])
}

// volumeName is the field for the name of a new volume.
export const volumeName = (): HTMLInputElement =>
	h("input", {placeholder: "name of the volume", required: true, pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]*", maxlength: 63, "aria-label": "Name of the volume"})

// fileFor is the field for a file to upload, which proposes the name of its volume.
export function fileFor(name: HTMLInputElement, label: string): HTMLInputElement {
	const file: HTMLInputElement = h("input", {type: "file", required: true, "aria-label": label, onchange: () => {
		name.value ||= file.files?.[0]?.name.replace(/\.[^.]*$/, "").replace(/[^A-Za-z0-9._-]/g, "-").replace(/^[^A-Za-z0-9]+/, "").slice(0, 63) ?? ""
	}})
	return file
}

const MiB = 2 ** 20
const GiB = 2 ** 30

// bytes is a number with its unit. Its value is a multiple of least.
export function bytes(value: number, least: number): {element: HTMLElement, readonly value: number, raise(gibibytes: number): void} {
	const unit = select([[`${MiB}`, "MiB"], [`${GiB}`, "GiB"]], `${value % GiB ? MiB : GiB}`, {"aria-label": "Unit"})
	const number = h("input", {type: "number", min: 0, step: "any", required: true, value: value / +unit.value})
	return {element: h("span", {class: "bytes"}, number, unit), get value() {
		return Math.max(least, Math.round(+number.value * +unit.value / least) * least)
	}, raise(gibibytes) {
		if (this.value < gibibytes * GiB) [number.value, unit.value] = [`${gibibytes}`, `${GiB}`]
	}}
}
