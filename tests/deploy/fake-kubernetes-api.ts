/** Serves the part of the Kubernetes API that the chart's `lookup` calls need, and runs helm against it. */
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';

interface UpgradeOptions {
  readonly chart: string;
  readonly values: string;
  /** Whether each pod of the release `parley` has passed its startup probe. None is ready, as during a drain. */
  readonly started: readonly boolean[];
  /** The pod template of the installed StatefulSet. */
  readonly template?: object;
  readonly volumeClaimTemplates?: readonly object[];
}

/** Rejects with helm's output. Only rendering is supported, so helm fails later even if the chart accepts the values. */
export async function renderUpgrade({
  chart,
  values,
  started,
  template = {},
  volumeClaimTemplates = [],
}: UpgradeOptions): Promise<void> {
  const objects = createObjects(started, { template, volumeClaimTemplates });
  const server = createServer(({ url = '' }, response) => {
    const object = objects.get(url.replace(/\?.*/, ''));
    response.writeHead(object === undefined ? 404 : 200, { 'content-type': 'application/json' });
    response.end(JSON.stringify(object ?? {}));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const api = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const args = ['template', 'parley', chart, '--is-upgrade', '--dry-run=server', '--values', '-'];
  const target = ['--kubeconfig', '/dev/null', '--kube-apiserver', api, '--namespace', 'chat'];
  // Helm would otherwise cache the API's resource lists in the home directory.
  const cache = mkdtempSync(join(tmpdir(), 'parley-kube-'));
  const env = { ...process.env, KUBECACHEDIR: cache };
  const helm = promisify(execFile)('helm', [...args, ...target], { env });
  helm.child.stdin?.end(values);
  try {
    await helm;
  } finally {
    server.close();
    rmSync(cache, { recursive: true });
  }
}

function createObjects(started: readonly boolean[], spec: object): ReadonlyMap<string, object> {
  const listResource = (groupVersion: string, name: string, kind: string): object => ({
    groupVersion,
    resources: [{ name, kind, namespaced: true }],
  });
  return new Map([
    ['/version', { major: '1', minor: '34', gitVersion: 'v1.34.0' }],
    ['/api', { versions: ['v1'] }],
    [
      '/apis',
      { groups: [{ name: 'apps', versions: [{ groupVersion: 'apps/v1', version: 'v1' }] }] },
    ],
    ['/api/v1', listResource('v1', 'pods', 'Pod')],
    ['/apis/apps/v1', listResource('apps/v1', 'statefulsets', 'StatefulSet')],
    [
      '/apis/apps/v1/namespaces/chat/statefulsets/parley',
      { apiVersion: 'apps/v1', kind: 'StatefulSet', spec: { replicas: started.length, ...spec } },
    ],
    ...started.map((isStarted, i): [string, object] => [
      `/api/v1/namespaces/chat/pods/parley-${i + 1}`,
      {
        apiVersion: 'v1',
        kind: 'Pod',
        status: { containerStatuses: [{ name: 'parley', started: isStarted, ready: false }] },
      },
    ]),
  ]);
}
