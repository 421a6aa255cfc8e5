import {reportChange} from "../access/change"
import {api} from "../api"
import {changed} from "../state"
import {dialog} from "../ui/dialog"
import {asName} from "../ui/form"

export const renameNetwork = (name: string) =>
	dialog({
		title: `Rename the network ${name}`,
		yes: "Rename",
		values: {name},
		body: f =>
			f.text("name", "New name", {
				...asName,
				help: `All nodes and VMs follow, and no link goes down. Older snapshots and backups still find it as ${name}.`,
			}),
		async submit(body) {
			reportChange(await api("POST /v1/networks/{name}/rename", {name, body}))
			changed("settings")
		},
	})
