export function listSources(root: string): string[];
export function hashSources(root: string): string;
