// Modal dialogs. One stays open, with its input, until what it submits has succeeded.
import {render} from "preact"
import {useLayoutEffect, useRef, useState} from "preact/hooks"
import {pause, Refused, target} from "../api"
import {Form} from "./form"
import {say} from "./notes"
import {type Content, Wrong} from "./parts"
import {RemedyButton} from "./remedy"

interface Dialog<V> {
	title: string
	yes: string
	danger?: boolean
	wide?: boolean
	stays?: boolean // the dialog stays open after submit
	values: V
	signal?: AbortSignal // closes it
	body(form: Form<V>): Content
	summary?(values: V): Content // of what submit will do; it stays in sight
	footer?(form: Form<V>): Content // stays in sight beside the buttons
	submit?(values: V, form: Form<V>): unknown
}

// dialog tells whether the user has agreed, and submit has succeeded.
export function dialog<V>(d: Dialog<V>): Promise<boolean> {
	return new Promise(resolve => {
		const element = document.body.appendChild(document.createElement("dialog"))
		element.className = d.wide ? "ask large" : "ask"
		element.ariaLabel = d.title
		const end = (done: boolean) => {
			element.close()
			render(null, element)
			element.remove()
			resolve(done)
		}
		element.onclose = () => end(false)
		d.signal?.addEventListener("abort", () => element.close())
		render(<Body d={d} end={end} />, element)
		element.showModal()
	})
}

function Body<V>({d, end}: {d: Dialog<V>; end(done: boolean): void}) {
	const [values, setValues] = useState(d.values)
	const [error, setError] = useState<Error | null>(null)
	const [busy, setBusy] = useState(false)
	const form = new Form(
		values,
		change => setValues(last => ({...last, ...change})),
		error instanceof Refused ? error.problems : [],
	)
	const shown = useRef(true)
	useLayoutEffect(
		() => () => {
			shown.current = false
		},
		[],
	)
	const submit = async (e: Event) => {
		e.preventDefault()
		setBusy(true)
		setError(null)
		try {
			await d.submit?.(values, form)
			if (!d.stays) end(true)
		} catch (e) {
			if (!shown.current) say(e as Error) // the user has closed the dialog meanwhile
			setError(
				e instanceof Refused && e.status === 401
					? new Error(`The session had ended, so nothing was done. Press ${d.yes} again.`)
					: (e as Error),
			)
		} finally {
			setBusy(false)
		}
	}
	return (
		<form onSubmit={submit}>
			<h2>{d.title}</h2>
			<div class="content">{d.body(form)}</div>
			{d.summary && <p class="summary">{d.summary(values)}</p>}
			<Wrong>{form.explain() || error?.message}</Wrong>
			<div class="buttons">
				{d.footer && <div class="footer">{d.footer(form)}</div>}
				{error instanceof Refused && <RemedyButton remedy={error.remedy} node={target.node} aside />}
				{busy && <progress aria-label="Working" />}
				{d.submit && (
					<button type="button" onClick={() => end(false)}>
						{d.stays ? "Close" : "Cancel"}
					</button>
				)}
				<button type="submit" class={d.danger ? "danger" : "main"} disabled={busy}>
					{d.yes}
				</button>
			</div>
		</form>
	)
}

const paragraph = (c: Content): Content => (typeof c === "string" ? <p>{c}</p> : c)

// ask wants a yes before something is done, and warn before something is lost.
export const ask = (
	title: string,
	content: Content,
	yes: string,
	submit: () => unknown,
	danger = false,
): Promise<boolean> => dialog({title, yes, danger, values: {}, body: () => paragraph(content), submit})
export const warn = (title: string, content: Content, yes: string, submit: () => unknown): Promise<boolean> =>
	ask(title, content, yes, submit, true)

export const inform = (title: string, content: Content): Promise<boolean> =>
	dialog({title, yes: "Close", values: {}, body: () => paragraph(content)})

// waitFor shows a text until done, which is asked each second, says yes. It is false if the user gives up.
export async function waitFor(title: string, text: string, done: () => Promise<boolean>): Promise<boolean> {
	let open = true
	const closing = new AbortController()
	void dialog({
		title,
		yes: "Stop waiting",
		values: {},
		signal: closing.signal,
		body: () => (
			<>
				<p>{text}</p>
				<progress aria-label="Waiting" />
			</>
		),
	}).then(() => (open = false))
	try {
		for (; open; await pause(1000)) if (await done()) return true
		return false
	} finally {
		closing.abort()
	}
}

export function closeDialogs(): void {
	for (const d of document.querySelectorAll<HTMLDialogElement>("dialog.ask")) d.close()
}
