// The command palette, which reaches views, VMs and actions by keyboard.
import {render} from "preact"
import {useLayoutEffect, useMemo, useState} from "preact/hooks"
import {address, vmOf} from "../route"
import {may} from "../state"
import {useLoad} from "../ui/hooks"
import {say} from "../ui/notes"
import {among, controlsInView, type Entry, loadResources, search} from "./entries"
import {viewOf} from "./views"

const title = "Go to or run"
const idOf = (index: number): string => `palette-${index}`

function Palette({choose}: {choose(e: Entry): void}) {
	const [text, setText] = useState("")
	const [active, setActive] = useState(0)
	const inView = useMemo(controlsInView, [])
	const resources = useLoad(loadResources)
	// The order changes only with the text, so that no other entry moves under Enter.
	const first = useMemo(() => {
		const now = address()
		return search(text, inView, vmOf(now) ? undefined : viewOf(now.path[0]))
	}, [text])
	const found = [...first, ...among(resources.data ?? [], text)]
	useLayoutEffect(() => document.getElementById(idOf(active))?.scrollIntoView({block: "nearest"}), [active, text])
	const onKeyDown = (e: KeyboardEvent) => {
		const chosen = found[active]
		if (!chosen || e.isComposing) return
		if (e.key === "ArrowDown") setActive((active + 1) % found.length)
		else if (e.key === "ArrowUp") setActive((active + found.length - 1) % found.length)
		else if (e.key === "Enter") choose(chosen)
		else return
		e.preventDefault()
	}
	return (
		<>
			<input
				type="text"
				role="combobox"
				aria-label={title}
				aria-expanded={found.length > 0}
				aria-controls="palette-entries"
				aria-activedescendant={found.length ? idOf(active) : undefined}
				placeholder="A VM, a view or an action, such as: web migrate"
				autocomplete="off"
				spellcheck={false}
				value={text}
				onInput={e => {
					setText(e.currentTarget.value)
					setActive(0)
				}}
				onKeyDown={onKeyDown}
			/>
			<div id="palette-entries" role="listbox" aria-label="Matches" hidden={!found.length}>
				{found.map((e, i) => (
					// biome-ignore lint/a11y: the keyboard stays in the field above, as in any combobox
					<div
						id={idOf(i)}
						role="option"
						aria-selected={i === active}
						aria-disabled={!!e.refusal}
						onClick={() => choose(e)}
					>
						<span>{e.label}</span>
						<small>{e.refusal ? `${e.where}: ${e.refusal}` : e.where}</small>
					</div>
				))}
			</div>
			{!found.length && (
				<p class="none" role="status">
					Nothing matches.{resources.error && " The pools and networks could not be searched."}
				</p>
			)}
		</>
	)
}

export function openPalette(): void {
	const element = document.body.appendChild(document.createElement("dialog"))
	element.className = "ask palette"
	element.ariaLabel = title
	element.setAttribute("closedby", "any")
	const close = () => {
		element.close()
		render(null, element)
		element.remove()
	}
	const choose = ({refusal, run}: Entry) => {
		if (refusal) return
		close()
		void (async () => run())().catch(say)
	}
	element.onclose = close
	render(<Palette choose={choose} />, element)
	element.showModal()
}

// onShortcut opens the palette at Ctrl-K or Cmd-K, unless a dialog or a guest has the keyboard.
export function onShortcut(e: KeyboardEvent): void {
	if (e.key !== "k" || !(e.ctrlKey || e.metaKey) || e.altKey || e.defaultPrevented) return
	if (!may("view") || document.querySelector("dialog[open]")) return
	e.preventDefault()
	openPalette()
}
