/** The type checker knows only React 19, so it accepts code that would fail in a React 18 host and in `<parley-chat>`. */
import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import { describe, it } from 'mocha';

const CLIENTS = join(import.meta.dirname, '../clients');
const loadFromWebClient = createRequire(join(CLIENTS, 'web/package.json'));
const REACT_19_SYNTAX =
  /<\w*Context\s+value=|\bprops\.ref\b|readonly ref\??: Ref<|onToggle=\{\(e\)|\sinert[=\n]/g;

describe('the source of the React components', () => {
  it('uses no import or syntax that React 18 lacks', () => {
    const react = loadFromWebClient('react-18') as object;
    const files = globSync(['react/src/**/*.{ts,tsx}', 'sdk/src/react.ts'], { cwd: CLIENTS });
    assert.ok(files.length > 100);
    const found = files.flatMap((file) => {
      const code = readFileSync(join(CLIENTS, file), 'utf8');
      const imports = /import \{([^}]*)\} from 'react'/.exec(code)?.[1] ?? '';
      const names = imports.replaceAll(/\b(type|as) \w+/g, '').match(/\w+/g) ?? [];
      const missing = names.filter((name) => !(name in react));
      return [...missing, ...(code.match(REACT_19_SYNTAX) ?? [])].map((use) => `${file}: ${use}`);
    });
    assert.deepEqual(found, []);
  });
});
