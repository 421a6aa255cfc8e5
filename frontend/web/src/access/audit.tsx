// Who did what, on all nodes.
import {useState} from "preact/hooks"
import {api} from "../api"
import {join, moment} from "../format"
import {useLoad} from "../ui/hooks"
import {Await, Button, Head, Search, Table, Wrong} from "../ui/parts"

const page = 200
const most = 10_000

export function AuditView() {
	const [query, setQuery] = useState({user: "", action: "", object: "", limit: page})
	const audit = useLoad(() => api("GET /v1/audit", {query}), [query], 10_000)
	const filter = (key: "user" | "action" | "object", label: string) => (
		<Search label={label} value={query[key]} set={text => setQuery({...query, [key]: text.trim()})} />
	)
	return (
		<>
			<Head title="Audit log">
				<span class="buttons">
					{filter("user", "User")}
					{filter("action", "Action (start-vm, …)")}
					{filter("object", "Object")}
				</span>
			</Head>
			<section>
				<Await from={audit}>
					{({entries, warnings}) => (
						<>
							<Wrong>{warnings?.join("\n")}</Wrong>
							<Table
								head={["Time", "Node", "User", "From", "Action", "Object", "Result"]}
								none="There are no such entries."
								rows={entries.map(e => [
									<time>{moment(e.time)}</time>,
									e.node,
									join(e.user, e.token ? `token ${e.token}` : e.by !== "session" && e.by),
									join(e.from, e.via && `via ${e.via}`),
									e.action,
									<>
										{e.object} <span class="hint long">{e.detail}</span>
									</>,
									<>
										<span class={e.result === "refused" || e.result === "failed" ? "wrong" : ""}>{e.result}</span>{" "}
										<span class="long">
											{join(e.error, e.omitted && `${e.omitted} entries before it were left out`)}
										</span>
									</>,
								])}
							/>
							{entries.length >= query.limit && query.limit < most && (
								<Button run={() => setQuery({...query, limit: Math.min(most, 2 * query.limit)})}>
									Show older entries
								</Button>
							)}
						</>
					)}
				</Await>
			</section>
		</>
	)
}
