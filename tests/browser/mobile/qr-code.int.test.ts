/** Renders the app's QR code with only the globals of Hermes. It needs none of the app's packages, so it always runs. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { createContext, runInContext } from 'node:vm';
import { describe, it } from 'mocha';
import { rolldown } from 'rolldown';
import { APP } from './app-build.ts';
import { restrictToHermes } from './hermes-globals.ts';

const VIEW_LAYER = {
  react: { useMemo: (compute: () => unknown) => compute() },
  'react/jsx-runtime': { jsx: (_type: unknown, props: object) => props },
  'react-native': { StyleSheet: { create: (styles: object) => styles } },
  'react-native-svg': {},
};

describe("the mobile app's QR code", () => {
  it('renders without the text encodings that Hermes lacks', async () => {
    const bundle = await rolldown({
      input: join(APP, 'src/ui/qr-code.tsx'),
      external: Object.keys(VIEW_LAYER),
      resolve: {
        alias: { '@parley/sdk/internal': join(APP, '../sdk/src/internal/encryption/qr-path.ts') },
      },
    });
    const { output } = await bundle.generate({ format: 'cjs' });
    const context = createContext({
      TextEncoder,
      exports: {},
      require: (name: keyof typeof VIEW_LAYER) => VIEW_LAYER[name],
    });
    restrictToHermes(runInContext('globalThis', context) as object);
    runInContext(output[0].code, context);
    const view: unknown = runInContext("exports.QrCode({ text: 'parley://link/Ab1' })", context);
    assert.match(JSON.stringify(view), /"d":"M\d/);
  });
});
