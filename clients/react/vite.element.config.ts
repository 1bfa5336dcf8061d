/**
 * Builds `<parley-chat>`: first the chat, including React and the SDK, and then the small script that loads it. The web
 * client's build runs this and sets the output folder.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync } from 'node:zlib';
import { build, defineConfig, type Plugin } from 'vite';
import { pickStrings } from '../i18n/bundle-messages.ts';
import { CSS_TARGET } from './css-target.ts';
import base from './vite.config.ts';

const HASHED = 'parley-chat/[name]-[hash].js';
const NOTICE = '/*! Parley, Apache-2.0. Third-party licenses: licenses.txt on this server */';
const FRAME_KEYS = 'chat close unread loading chatNotLoaded tryAgain chatUpdated reload';
const OPTIONS = { emptyOutDir: false, target: 'es2023', cssTarget: CSS_TARGET, cssMinify: true };

export default defineConfig({
  ...base,
  plugins: [base.plugins, buildLoader()],
  // React 18 is much smaller than React 19, and the page never sees the element's copy.
  resolve: { alias: { react: 'react-18', 'react-dom': 'react-dom-18' } },
  define: { 'process.env.NODE_ENV': '"production"' },
  build: {
    ...OPTIONS,
    lib: { entry: join(import.meta.dirname, 'src/element/mount-chat.tsx'), formats: ['es'] },
    rolldownOptions: {
      preserveEntrySignatures: 'allow-extension',
      output: {
        entryFileNames: HASHED,
        chunkFileNames: HASHED,
        minify: true,
        comments: false,
        // Otherwise, the lazy screens split the first load into many small files.
        codeSplitting: { groups: [{ name: 'chat', tags: ['$initial'] }] },
      },
    },
  },
});

/** Adds a Brotli copy of each chunk. The loader's URL has no hash, so it is built separately and shares no module with the chat. */
function buildLoader(): Plugin {
  return {
    name: 'parley:build-loader',
    async writeBundle({ dir = 'dist' }, bundle) {
      const chunks = Object.values(bundle).filter((file) => file.type === 'chunk');
      for (const { fileName, code } of chunks)
        writeFileSync(join(dir, `${fileName}.br`), brotliCompressSync(code));
      const needed = new Set(chunks.filter(({ isEntry }) => isEntry));
      for (const { imports } of needed)
        for (const chunk of chunks) if (imports.includes(chunk.fileName)) needed.add(chunk);
      await build({
        configFile: false,
        publicDir: false,
        logLevel: 'error',
        define: {
          CHAT_FILES: JSON.stringify([...needed].map(({ fileName }) => fileName)),
          FRAME_STRINGS: pickStrings('components', FRAME_KEYS),
        },
        build: {
          ...OPTIONS,
          outDir: dir,
          lib: { entry: join(import.meta.dirname, 'src/element/index.ts'), formats: ['es'] },
          rolldownOptions: {
            output: { entryFileNames: 'parley-chat.js', minify: true, postBanner: NOTICE },
          },
        },
      });
    },
  };
}
