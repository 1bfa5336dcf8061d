/** Writes a CycloneDX SBOM with the server's packages for all platforms, the web client's libraries, PostgreSQL, Node and uWebSockets.js. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { NPM } from '../npm.mjs';
import { BUNDLED_NODE_VERSION } from './bundled-node.ts';
import { readManifest, run, writeJson } from './commands.ts';
import { WEB_NOTICES } from './notices.ts';
import { listPostgresComponents } from './postgres-components.ts';
import { UWS_RELEASE } from './uws.ts';

interface Component {
  readonly 'bom-ref': string;
}

export function writeSbom(program: string, folder: string): void {
  const args = [
    'sbom',
    '--sbom-format=cyclonedx',
    '--sbom-type=application',
    '--package-lock-only',
  ];
  const sbom = JSON.parse(run(NPM, args, program)) as { components: Component[] };
  const notices = readFileSync(join(program, WEB_NOTICES), 'utf8');
  const web = [...notices.matchAll(/^={80}\n(\S+) (\d\S*) \((.+)\)$/gm)].map(
    ([, name = '', version = '', expression]) => ({
      'bom-ref': `${name}@${version}`,
      type: 'library',
      name,
      version,
      purl: `pkg:npm/${name.replace('@', '%40')}@${version}`,
      licenses: [{ expression }],
    }),
  );
  const node = {
    'bom-ref': `node@${BUNDLED_NODE_VERSION}`,
    type: 'platform',
    name: 'node',
    version: BUNDLED_NODE_VERSION,
    description: 'Included only in the Debian package',
    purl: `pkg:generic/node@${BUNDLED_NODE_VERSION}`,
  };
  const uws = {
    'bom-ref': `uWebSockets.js@${UWS_RELEASE.version}`,
    type: 'library',
    name: 'uWebSockets.js',
    version: UWS_RELEASE.version,
    description: 'Included only in the Debian package and the image',
    purl: `pkg:github/unetworking/uwebsockets.js@${UWS_RELEASE.commit}`,
    licenses: [{ expression: 'Apache-2.0' }],
  };
  const listed = new Set(sbom.components.map((component) => component['bom-ref']));
  sbom.components.push(
    ...[...web, node, uws].filter((component) => !listed.has(component['bom-ref'])),
  );
  sbom.components.push(...listPostgresComponents(readManifest(program).optionalDependencies ?? {}));
  writeJson(join(folder, `parley-${readManifest(program).version}.cdx.json`), sbom);
}
