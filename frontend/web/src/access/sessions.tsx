// The logins that have not ended, on all nodes.
import {api, type Schema} from "../api"
import {moment, sentence} from "../format"
import {warn} from "../ui/dialog"
import {useLoad} from "../ui/hooks"
import {Await, Button, Buttons, LongTable, Section, Wrong} from "../ui/parts"
import {reportChange} from "./change"

type Session = Schema["ListedSession"]

const end = ({id, user, from}: Session) =>
	warn(`End the session of ${user} from ${from}?`, "Its consoles close. The user can log in again.", "End", () =>
		api("DELETE /v1/sessions/{id}", {id}).then(reportChange),
	)

const endOthers = (user: string) =>
	warn("End your other sessions?", "You stay logged in only here.", "End", () =>
		api("DELETE /v1/sessions", {query: {user}}).then(reportChange),
	)

// Sessions lists those of one user, or all that the user may end.
export function Sessions({user}: {user?: string}) {
	const loaded = useLoad(() => api("GET /v1/sessions"), [], 10_000)
	const shown = loaded.data?.sessions.filter(s => !user || s.user === user) ?? []
	const others = user && shown.some(s => !s.current)
	return (
		<Section
			title="Sessions"
			actions={others && <Button run={() => endOthers(user).then(loaded.reload)}>End my other sessions</Button>}
		>
			<Await from={loaded}>
				{({warnings}) => (
					<>
						<Wrong>{warnings?.map(sentence).join("\n")}</Wrong>
						<LongTable
							head={["User", "Node", "From", "Client", "Logged in", "Last used", "Open streams", ""]}
							none="Nobody is logged in by password or by a directory."
							all={shown}
							row={s => [
								s.user,
								s.node,
								s.from,
								<span title={s.client}>{clientOf(s.client)}</span>,
								<time>{moment(s.begun)}</time>,
								<time>{moment(s.used)}</time>,
								s.streams ?? 0,
								<Buttons>
									{s.current ? (
										<span class="tag">this one</span>
									) : (
										<Button label={`End the session ${s.id} of ${s.user}`} run={() => end(s).then(loaded.reload)}>
											End
										</Button>
									)}
								</Buttons>,
							]}
						/>
					</>
				)}
			</Await>
		</Section>
	)
}

// clientOf shortens a User-Agent. Browsers also name those from which they descend, so the order matters.
function clientOf(agent = ""): string {
	const browser = ["Edg", "Firefox", "Chrome", "Safari"].find(name => agent.includes(`${name}/`))
	return browser === "Edg" ? "Edge" : (browser ?? agent.slice(0, 30))
}
