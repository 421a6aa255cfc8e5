// The start of the page: the login, and the shell once the user is known.
import {render} from "preact"
import {api, hasStatus, serving, target} from "./api"
import {LoginDialog, LoginPage} from "./shell/login"
import {onShortcut} from "./shell/palette"
import {Shell} from "./shell/shell"
import {changed, connect, disconnect, followAddress, listen, may, poll, state, visit} from "./state"
import {followTheme} from "./theme"
import {closeDialogs} from "./ui/dialog"
import {errors, say} from "./ui/notes"
import {Button, type Content, Wrong} from "./ui/parts"

const root = document.body.appendChild(document.createElement("div"))
const show = (content: Content): void => render(content, root)

let starts = 0
let shown: {expired: boolean} | null = null // the shell

function showShell(expired: boolean): void {
	shown = {expired}
	// An expired login covers the views and dialogs, which keep their input.
	show(
		<>
			{expired && <LoginDialog then={start} />}
			<Shell logout={logout} />
		</>,
	)
}

function leave(content: Content): void {
	shown = state.session = state.cluster = null
	closeDialogs()
	errors.replaceChildren()
	show(content)
}

async function logout(): Promise<void> {
	await api("POST /v1/logout").catch(say)
	disconnect()
	leave(<LoginPage then={start} />)
}

// follow opens the stream when something is ready, unless a later start has begun by then.
async function follow(number: number, ready: unknown): Promise<void> {
	const [tasks] = await Promise.all([api("GET /v1/tasks"), ready])
	if (number !== starts) return
	state.tasks = new Map(tasks.map(t => [t.id, t])) // so that tasks which have already ended are not reported again
	connect()
}

// start asks who the user is, and shows the node.
async function start(): Promise<void> {
	const number = ++starts
	disconnect()
	try {
		const session = await api("GET /v1/session")
		if (shown && session.user !== state.session?.user) leave(null)
		state.session = session
		if (may("view")) {
			// At first the stream opens during the poll, so that the first frame has the node's own VMs. Views that are shown
			// already must not get its events before they know the node.
			const polled = poll()
			await Promise.all([polled, follow(number, shown && polled)])
			if (number !== starts) return
		}
		if (shown?.expired) changed("login")
		showShell(false)
	} catch (e) {
		if (number !== starts) return
		starts++ // so that follow opens no stream any more
		disconnect()
		if (!hasStatus(e, 401))
			leave(
				<main class="login">
					<h1>Ringo</h1>
					<Wrong>{(e as Error).message}</Wrong>
					<Button run={start}>Try again</Button>
					{target.node && <Button run={() => visit(serving)}>Back to the node that answers</Button>}
				</main>,
			)
		else if (!shown) leave(<LoginPage then={start} />)
	}
}

target.loggedOut = () => {
	if (!shown || shown.expired) return
	disconnect()
	state.lost = false
	showShell(true)
}

listen((...[kind]) => {
	if (kind === "visit" || kind === "rights") void start()
})
addEventListener("hashchange", followAddress)
addEventListener("keydown", onShortcut)

followTheme()
void start()
