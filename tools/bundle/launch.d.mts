export function runProgram(entry: 'server/start' | 'cli/main'): Promise<void>;
export function ensureBundles(): string | undefined;
