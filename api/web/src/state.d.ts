// The types of what TypeScript uses of static/state.js.

export function may(role: "view" | "operate" | "administer"): boolean
export const state: {node: {name: string}, vms: Map<string, {state: string}>}
