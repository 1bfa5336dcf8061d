/** `npm run site` builds the documentation into `dist/site`. A browser can open the pages from disk or from any web server. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { buildSite } from './site.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const folder = join(root, 'dist/site');
rmSync(folder, { recursive: true, force: true });
const { pages, deadLinks } = buildSite({ root, folder });
for (const link of deadLinks) process.stderr.write(`broken link: ${link}\n`);
process.stdout.write(`${pages} pages: open ${join(folder, 'index.html')}\n`);
process.exitCode = deadLinks.length === 0 ? 0 : 1;
