// The fields of a form, each bound to a key of its values.
import {useState} from "preact/hooks"
import type {Schema} from "../api"
import {words} from "../format"
import type {Content} from "./parts"
import {type Offer, Suggestions} from "./suggestions"

type KeyOf<V, T> = {[K in keyof V]: V[K] extends T ? K : never}[keyof V] & string

// Choice is a value, or a value and its label.
export type Choice = string | readonly [string, string]

interface Extras {
	help?: string
	required?: boolean
	placeholder?: string
	field?: string // what the node's errors call it, if that is not its key
}

// asName are the attributes of the name of a VM, a volume or the like.
export const asName = {
	required: true,
	pattern: "[A-Za-z0-9][A-Za-z0-9._\\-]*",
	maxLength: 63,
	title: "Letters from a to z, digits, dots, dashes and underscores",
}

const verbatim = {autocapitalize: "none", spellcheck: false} as const

// concerns tells whether a path such as nics[0].vlan or tags[2] ends in a key.
const concerns = (p: Schema["Problem"], key: string): boolean =>
	`.${p.field?.replace(/\[\d+\]$/, "")}`.endsWith(`.${key}`)

export class Form<V> {
	constructor(
		readonly values: V,
		readonly set: (change: Partial<V>) => void,
		private readonly problems: Schema["Problem"][] = [],
		private readonly labels = new Map<string, string>(),
	) {}

	// changing returns the same form, except that what its fields change passes through a function.
	changing(adapt: (change: Partial<V>) => Partial<V>): Form<V> {
		return new Form(this.values, change => this.set(adapt(change)), this.problems, this.labels)
	}

	// explain names the line or the label of each problem. The fields must have been drawn.
	explain(): string {
		return this.problems
			.map(p => {
				const label = [...this.labels].find(([key]) => concerns(p, key))?.[1]
				return [p.line && `Line ${p.line}`, label ?? p.field, p.message].filter(Boolean).join(": ")
			})
			.join("\n")
	}

	text(
		key: KeyOf<V, string>,
		label: string,
		o: Extras &
			Partial<typeof asName> & {
				type?: "text" | "password" | "number" | "date"
				autocomplete?: string
				min?: number
				max?: number
				offer?: Offer
			} = {},
	) {
		const {help: _, field: __, type, offer, ...attributes} = o
		const list = offer && `suggestions-${key}`
		return this.field(
			key,
			label,
			o,
			<>
				<input
					type={type as "text"}
					{...verbatim}
					{...attributes}
					list={list}
					value={this.values[key] as string}
					onInput={e => this.put(key, e.currentTarget.value)}
				/>
				{offer && <Suggestions id={list!} offer={offer} typed={this.values[key] as string} />}
			</>,
		)
	}

	number(key: KeyOf<V, string>, label: string, min: number, max: number, o: Extras = {}) {
		return this.text(key, label, {type: "number", min, max, ...o})
	}

	area(key: KeyOf<V, string>, label: string, rows: number, o: Extras = {}) {
		return this.field(
			key,
			label,
			o,
			<textarea
				{...verbatim}
				rows={rows}
				required={o.required}
				placeholder={o.placeholder}
				value={this.values[key] as string}
				onInput={e => this.put(key, e.currentTarget.value)}
			/>,
		)
	}

	// size is in bytes, and a multiple of step; 0 is an empty field, which has the given unit, or GiB.
	size(key: KeyOf<V, number>, label: string, step: number, o: Extras & {unit?: number} = {}) {
		return this.field(
			key,
			label,
			o,
			<Size {...o} label={label} step={step} value={this.values[key] as number} set={n => this.put(key, n)} />,
		)
	}

	// select offers the present value too, if it is not among the choices.
	select(
		key: KeyOf<V, string>,
		label: string,
		choices: readonly Choice[],
		o: Extras & {onChange?(value: string): void} = {},
	) {
		const value = this.values[key] as string
		const all = choices.map(c => (typeof c === "string" ? ([c, c] as const) : c))
		if (!all.some(c => c[0] === value)) all.unshift([value, value || "Choose…"])
		return this.field(
			key,
			label,
			o,
			<select
				value={value}
				required={o.required}
				onChange={e => {
					this.put(key, e.currentTarget.value)
					o.onChange?.(e.currentTarget.value)
				}}
			>
				{all.map(([v, text]) => (
					<option key={v} value={v}>
						{text}
					</option>
				))}
			</select>,
		)
	}

	// several shows a checkbox for each choice, and for any other item in the
	// value. The value is a comma-separated list, in the order in which the
	// boxes were ticked.
	several(key: KeyOf<V, string>, label: string, choices: readonly Choice[], {help}: Extras = {}) {
		const chosen = words(this.values[key] as string),
			all = new Map(choices.map(c => (typeof c === "string" ? ([c, c] as const) : c)))
		for (const value of chosen) if (!all.has(value)) all.set(value, value)
		this.labels.set(key, label)
		return (
			<fieldset key={key} class="several">
				<legend>{label}</legend>
				<div>
					{[...all].map(([value, text]) => (
						<label key={value} class="check">
							<input
								type="checkbox"
								aria-label={`${label}: ${text}`}
								checked={chosen.includes(value)}
								onChange={e =>
									this.put(
										key,
										(e.currentTarget.checked ? [...chosen, value] : chosen.filter(c => c !== value)).join(", "),
									)
								}
							/>
							<span>{text}</span>
						</label>
					))}
				</div>
				{help && <small>{help}</small>}
			</fieldset>
		)
	}

	check(key: KeyOf<V, boolean>, label: string) {
		this.labels.set(key, label)
		return (
			<label key={key} class="check">
				<input
					type="checkbox"
					checked={this.values[key] as boolean}
					onChange={e => this.put(key, e.currentTarget.checked)}
				/>
				<span>{label}</span>
			</label>
		)
	}

	files(
		key: KeyOf<V, File[]>,
		label: string,
		o: Extras & {multiple?: boolean; folder?: boolean; onChange?(files: File[]): void} = {},
	) {
		return this.field(
			key,
			label,
			o,
			<input
				type="file"
				required={o.required ?? true}
				multiple={o.multiple}
				{...(o.folder && {webkitdirectory: true})}
				onChange={e => {
					const files = [...(e.currentTarget.files ?? [])]
					this.put(key, files)
					o.onChange?.(files)
				}}
			/>,
		)
	}

	private put(key: string, value: unknown): void {
		this.set({[key]: value} as Partial<V>)
	}

	private field(key: string, label: string, {help, field = key}: Extras, input: Content) {
		this.labels.set(field, label)
		return (
			// biome-ignore lint/a11y/noLabelWithoutControl: input is the control
			<label key={key} class={this.problems.some(p => concerns(p, field)) ? "invalid" : undefined}>
				<span>{label}</span>
				{input}
				{help && <small>{help}</small>}
			</label>
		)
	}
}

const units = ["KiB", "MiB", "GiB", "TiB"].map((name, i) => ({name, bytes: 1024 ** (i + 1)}))

// exactly writes bytes in the largest unit that needs no fraction.
function exactly(bytes: number, usual = 2 ** 30): {text: string; unit: number} {
	const unit = bytes ? (units.filter(u => bytes % u.bytes === 0).pop()?.bytes ?? 1024) : usual
	return {text: bytes ? String(bytes / unit) : "", unit}
}

function Size(p: Extras & {label: string; step: number; unit?: number; value: number; set(bytes: number): void}) {
	const [typed, setTyped] = useState({...exactly(p.value, p.unit), bytes: p.value})
	const shown = typed.bytes === p.value ? typed : exactly(p.value, p.unit)
	const change = (text: string, unit: number) => {
		const bytes = +text > 0 ? Math.max(1, Math.round((+text * unit) / p.step)) * p.step : 0
		setTyped({text, unit, bytes})
		p.set(bytes)
	}
	return (
		<span class="bytes">
			<input
				inputMode="decimal"
				pattern="[0-9]*\.?[0-9]+"
				title="A number, such as 2 or 0.5"
				required={p.required}
				placeholder={p.placeholder}
				value={shown.text}
				onInput={e => change(e.currentTarget.value, shown.unit)}
			/>
			<select
				aria-label={`Unit of ${p.label}`}
				value={shown.unit}
				onChange={e => change(shown.text, +e.currentTarget.value)}
			>
				{units.map(u => (
					<option value={u.bytes}>{u.name}</option>
				))}
			</select>
		</span>
	)
}
