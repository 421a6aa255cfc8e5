// The types of what TypeScript uses of static/upload.js.

export function upload(file: File, volume: string): Promise<string>
