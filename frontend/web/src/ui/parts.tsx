// The parts of views. Preact makes text nodes of all strings, so what users or guests wrote stays text.
import type {ComponentChildren as Content} from "preact"
import {useLayoutEffect, useRef, useState} from "preact/hooks"
import {count, lookOf, type Marked, stateOf, statusOf} from "../format"
import {may, type Right} from "../state"
import type {Loaded} from "./hooks"
import {say} from "./notes"

export type {Content}

interface ButtonProps {
	run(): unknown
	look?: string
	label?: string // for screen readers, where the text alone is ambiguous
	title?: string
	disabled?: boolean
	children: Content
}

// Button shows the error if what it runs fails.
export const Button = (p: ButtonProps) => (
	<button
		type="button"
		class={p.look}
		aria-label={p.label}
		title={p.title}
		disabled={p.disabled}
		onClick={() => void (async () => p.run())().catch(say)}
	>
		{p.children}
	</button>
)

// Admin is a Button that only administrators see.
export const Admin = (p: ButtonProps) => (may("administer") ? <Button {...p} /> : null)

// Entitled is a Button that only users with a right see.
export const Entitled = ({to, ...p}: ButtonProps & {to: Right}) => (may(to) ? <Button {...p} /> : null)

export const Buttons = (p: {children: Content}) => <span class="buttons">{p.children}</span>

// Menu holds the actions that are rare or risky.
export function Menu(p: {label: string; children: Content}) {
	const menu = useRef<HTMLDetailsElement>(null)
	useLayoutEffect(() => {
		const close = (e: Event) => {
			if (!menu.current?.firstChild?.contains(e.target as Node)) menu.current?.removeAttribute("open")
		}
		document.addEventListener("click", close)
		return () => document.removeEventListener("click", close)
	}, [])
	return (
		<details
			class="menu"
			ref={menu}
			onKeyDown={e => {
				if (e.key === "Escape") e.currentTarget.open = false
			}}
		>
			<summary class="button">{p.label}</summary>
			<div>{p.children}</div>
		</details>
	)
}

export const Head = (p: {title: string; children?: Content}) => (
	<div class="head">
		<h1>{p.title}</h1>
		{p.children}
	</div>
)

export const Section = (p: {title: string; look?: string; actions?: Content; children?: Content}) => (
	<section class={p.look}>
		<div class="head">
			<h2>{p.title}</h2>
			{p.actions}
		</div>
		{p.children}
	</section>
)

export function Table(p: {head: string[]; rows: Content[][]; none?: string}) {
	if (!p.rows.length) return <p class="none">{p.none}</p>
	return (
		<div class="wide">
			<table>
				<thead>
					<tr>
						{p.head.map(c => (
							<th scope="col">{c}</th>
						))}
					</tr>
				</thead>
				<tbody>
					{p.rows.map(r => (
						<tr>
							{r.map((c, i) => (
								<td data-head={p.head[i]}>{c}</td>
							))}
						</tr>
					))}
				</tbody>
			</table>
		</div>
	)
}

const firstRows = 100

// LongTable has rows for the start of a list, until the user asks for more.
export function LongTable<T>(p: {head: string[]; all: T[]; row(x: T): Content[]; none?: string}) {
	const [most, setMost] = useState(firstRows)
	return (
		<>
			<Table head={p.head} none={p.none} rows={p.all.slice(0, most).map(p.row)} />
			{p.all.length > most && (
				<Button look="quiet" run={() => setMost(4 * most)}>
					Show more of the {count(p.all.length)}
				</Button>
			)}
		</>
	)
}

export const Points = (p: {all: string[]}) => (
	<ul>
		{p.all.map(text => (
			<li>{text}</li>
		))}
	</ul>
)

export type Fact = [name: string, value: Content]

// Facts lists names and values. It leaves out the entries without a value.
export const Facts = (p: {list: Fact[]}) => (
	<dl class="facts">
		{p.list
			.filter(([, v]) => v != null && v !== "" && v !== false)
			.map(([name, value]) => (
				<>
					<dt>{name}</dt>
					<dd>{value}</dd>
				</>
			))}
	</dl>
)

export const Wrong = (p: {children: Content}) =>
	p.children ? (
		<p class="wrong" role="alert">
			{p.children}
		</p>
	) : null
export const Hint = (p: {children: Content}) => <p class="hint">{p.children}</p>
// Working says what the user waits for. Its bar appears after a second.
export const Working = ({children = "Loading…"}: {children?: Content}) => (
	<p class="none working" role="status">
		{children} <progress aria-hidden="true" />
	</p>
)
export const Tags = (p: {tags?: string[]}) => (
	<>
		{p.tags?.map(t => (
			<span class="tag">{t}</span>
		))}
	</>
)

export const Search = (p: {label: string; value: string; set(text: string): void}) => (
	<input
		type="search"
		placeholder={p.label}
		aria-label={p.label}
		value={p.value}
		onInput={e => p.set(e.currentTarget.value)}
	/>
)

// Await shows what was loaded, below the error of the last request if there is one.
export const Await = <T,>({from, children}: {from: Loaded<T>; children(data: T): Content}) => (
	<>
		<Wrong>{from.error?.message}</Wrong>
		{from.data !== undefined ? children(from.data) : !from.error && <Working />}
	</>
)

export const Status = ({vm}: {vm: Marked}) => (
	<span class={`state ${lookOf(vm)}`} title={statusOf(vm).reason}>
		{stateOf(vm)}
	</span>
)

// Widget is a part of the page that manages its own elements.
export interface Widget {
	element: HTMLElement
	shown?(): void
	close?(): void
}

export function Mount(p: {make(): Widget; look?: string}) {
	const place = useRef<HTMLDivElement>(null)
	useLayoutEffect(() => {
		const widget = p.make()
		place.current?.append(widget.element)
		widget.shown?.()
		return () => widget.close?.()
	}, [])
	return <div ref={place} class={p.look} />
}
