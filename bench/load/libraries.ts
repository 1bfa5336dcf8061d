/** `--library`: selects the WebSocket library of the servers that a benchmark starts. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fetchUws, fetchUwsNode, findGlibcLoader } from '../../tests/harness/uws-library.ts';
import { getLaunch, withLaunch } from '../../tests/harness/checkout.ts';
import { getWebSocketLibrary, type MeasuredServer } from './fleet.ts';

export const LIBRARIES = { ws: 'ws', uws: 'uWebSockets.js' } as const;
export type Library = keyof typeof LIBRARIES;

let uwsNode: string | undefined;

export async function withLibrary<T>(
  library: Library | undefined,
  run: () => Promise<T>,
): Promise<T> {
  if (library === undefined) return run();
  const node = library === 'ws' ? process.execPath : (uwsNode ??= writeUwsNode());
  return await withLaunch({ node, library: LIBRARIES[library] }, run);
}

/** A server falls back to `ws` if the other library does not load, which must not pass for a result. */
export function checkLibrary(server: MeasuredServer): void {
  const [wanted, found] = [getLaunch().library, getWebSocketLibrary(server)];
  if (wanted === undefined || wanted === found) return;
  const advice =
    found === 'ws'
      ? 'see its log for the cause'
      : `remove ${found} from node_modules and NODE_PATH`;
  throw new TypeError(`the server uses ${found} instead of ${wanted}: ${advice}`);
}

/** Writes a script that runs Node so that it finds and can load uWebSockets.js. */
function writeUwsNode(): string {
  const loader = findGlibcLoader();
  const directory = mkdtempSync(join(tmpdir(), 'parley-bench-node-'));
  process.once('exit', () => rmSync(directory, { recursive: true, force: true }));
  const script = join(directory, 'node');
  // Under a loader, `process.execPath` names the loader, with which a cluster could not start its nodes.
  const setPath = `--import=data:text/javascript,${encodeURIComponent(`process.execPath=${JSON.stringify(script)}`)}`;
  const command = [...loader, fetchUwsNode(), ...(loader.length > 0 ? [setPath] : [])];
  const lines = [
    '#!/bin/sh',
    `export NODE_PATH=${quote(fetchUws())}`,
    `exec ${command.map(quote).join(' ')} "$@"`,
  ];
  writeFileSync(script, `${lines.join('\n')}\n`, { mode: 0o755 });
  return script;
}

function quote(word: string): string {
  return `'${word.replaceAll("'", String.raw`'\''`)}'`;
}
