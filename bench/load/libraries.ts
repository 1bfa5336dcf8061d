/** `--library`: selects the WebSocket library of the servers that a benchmark starts. */
import { fetchUwsNode } from '../../tests/harness/uws-library.ts';
import { getLaunch, withLaunch } from '../../tests/harness/checkout.ts';
import { getWebSocketLibrary, type MeasuredServer } from './fleet.ts';

export const LIBRARIES = { ws: 'ws', uws: 'uWebSockets.js' } as const;
export type Library = keyof typeof LIBRARIES;

export async function withLibrary<T>(
  library: Library | undefined,
  run: () => Promise<T>,
): Promise<T> {
  if (library === undefined) return run();
  const node = library === 'ws' ? process.execPath : fetchUwsNode();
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
