export function runProgram(entry: 'server/start' | 'cli/main'): Promise<void>;
