/** Builds the package as ES modules, with lazy chunks and without its dependencies. */
import { join } from 'node:path';
import { defineConfig } from 'vite';
import { addSharedMessages } from '../i18n/bundle-messages.ts';
import { CSS_TARGET } from './css-target.ts';

export default defineConfig({
  root: import.meta.dirname,
  plugins: [
    addSharedMessages(),
    {
      // The web client loads these files with their modules. A shadow root gets all of them from `shadow-styles.ts`.
      name: 'parley:omit-page-styles',
      load: (id) => (id.endsWith('.css') ? '' : undefined),
    },
  ],
  json: { namedExports: false, stringify: true },
  oxc: { jsx: { development: false } },
  build: {
    outDir: 'dist/esm',
    target: 'es2023',
    minify: false,
    cssTarget: CSS_TARGET,
    cssMinify: true,
    lib: { entry: { index: join(import.meta.dirname, 'src/index.ts') }, formats: ['es'] },
    rolldownOptions: { external: /^[\w@][^:]*$/, output: { banner: "'use client';" } },
  },
});
