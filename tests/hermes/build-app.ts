/** Exports the app's Android release bundle, and bundles the script that runs before it. */
import { globSync, readFileSync } from 'node:fs';
import { SourceMap, type SourceMapPayload, type SourceMapping } from 'node:module';
import { join } from 'node:path';
import { build } from 'rolldown';
import { APP, runInApp } from '../browser/mobile/app-build.ts';

const OUTPUT = '.expo/hermes';

export interface App {
  readonly scripts: readonly string[];
  /** Replaces the bytecode addresses in a stack trace with files and lines. */
  readonly symbolicate: (stack: string) => string;
}

export async function buildApp(): Promise<App> {
  if (process.env['REUSE_BUNDLE'] !== '1')
    await runInApp(
      `npm run export -- -p android --max-workers 1 --source-maps --output-dir ${OUTPUT}`,
    );
  const device = join(APP, OUTPUT, 'device.js');
  await build({
    input: join(import.meta.dirname, 'device/main.ts'),
    output: { file: device, format: 'iife' },
  });
  const [bundle = ''] = globSync(join(APP, OUTPUT, '_expo/static/js/android/*.hbc'));
  const map = new SourceMap(JSON.parse(readFileSync(`${bundle}.map`, 'utf8')) as SourceMapPayload);
  const symbolicate = (stack: string): string =>
    stack.replace(/[\w -]*\.hbc:(\d+):(\d+)/g, (frame, line: string, address: string) => {
      const entry = map.findEntry(Number(line) - 1, Number(address));
      const { originalSource, originalLine = 0 } = entry as Partial<SourceMapping>;
      return originalSource ? `${originalSource}:${originalLine + 1}` : frame;
    });
  return { scripts: [device, bundle], symbolicate };
}
