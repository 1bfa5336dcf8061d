/** The production build uses hashed files and nothing inline, so it works under the strictest CSP. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import react from '@vitejs/plugin-react';
import { build, defineConfig, type Plugin } from 'vite';
import { addSharedMessages, parseMessages, pickStrings } from '../i18n/bundle-messages.ts';
import { CSS_TARGET } from '../react/css-target.ts';
import { recordLicenses, writeLicenses } from './licenses/plugin.ts';

const WORKER = 'service-worker';
/** The chat's entry, and the modules that the lists of both layouts need. Their imports join the same file. */
const CHAT_MODULES = [
  'session/session.tsx',
  'list/sidebar-tabs.tsx',
  'list/use-snapshot.ts',
  'list/use-row-menu.tsx',
  'list/use-first-row-mark.ts',
  'search/search-field.tsx',
  'search/lazy-results.tsx',
];

export default defineConfig({
  root: import.meta.dirname,
  plugins: [
    react(),
    addSharedMessages(),
    parseMessages(),
    preloadFont(),
    listFiles(),
    bundleDecryptor(),
    preloadLanguage(),
    bundleSdk(),
    bundleElement(),
    copyPdfJs(),
    writeLicenses(),
  ],
  json: { namedExports: false, stringify: true },
  define: { WORKER_STRINGS: pickStrings('web', 'pushedMessage pushedCall') },
  build: {
    outDir: 'dist',
    emptyOutDir: true,
    target: 'es2023',
    cssTarget: CSS_TARGET,
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    sourcemap: false,
    license: recordLicenses('app'),
    rolldownOptions: {
      preserveEntrySignatures: 'allow-extension',
      input: {
        index: join(import.meta.dirname, 'index.html'),
        docs: join(import.meta.dirname, 'docs.html'),
        [WORKER]: join(import.meta.dirname, `src/worker/${WORKER}.ts`),
      },
      output: {
        codeSplitting: {
          groups: [
            // Otherwise, each lazy screen splits the code that it shares with these screens into small files.
            { name: 'start', test: /\/web\/src\/main\.tsx$/ },
            { name: 'invite', test: /\/web\/src\/account\/invite-page\.tsx$/ },
            {
              name: 'chat',
              test: (id) => CHAT_MODULES.some((path) => id.endsWith(`/src/${path}`)),
            },
          ],
        },
        chunkFileNames: (chunk) => `assets/${nameChunk(chunk.facadeModuleId ?? '')}-[hash].js`,
        // The service worker needs a stable URL at the root, so that its scope covers all pages.
        entryFileNames: ({ name }) => (name === WORKER ? '[name].js' : 'assets/[name]-[hash].js'),
      },
    },
  },
});

/** The service worker recognizes catalogs by their names. */
function nameChunk(id: string): string {
  const [, folder, language] = /\/i18n\/(messages|console)\/([\w-]+)\.json$/.exec(id) ?? [];
  return folder ? `${folder === 'console' ? 'admin-' : ''}language-${language}` : '[name]';
}

/** Adds a tiny script that requests the likely language, so that its download does not wait for the app's code. */
function preloadLanguage(): Plugin {
  return {
    name: 'parley:preload-language',
    generateBundle: {
      order: 'post',
      handler(_options, bundle) {
        const files = Object.keys(bundle).filter((file) => file.startsWith('assets/language-'));
        const source = `try {
  const find = (tag) => ${JSON.stringify(files)}.filter((file) => file.slice(0, -12).endsWith('/language-' + tag));
  const tags = [localStorage['parley.language'], ...navigator.languages.flatMap((tag) => [tag, tag.split('-')[0]]), 'en'];
  for (const file of tags.map(find).find((found) => found.length))
    document.head.append(Object.assign(document.createElement('link'), { rel: 'modulepreload', href: '/' + file }));
} catch {}`;
        const file = this.getFileName(this.emitFile({ type: 'asset', name: 'early.js', source }));
        const page = bundle['index.html'];
        if (page?.type !== 'asset') throw new Error('the build has no index.html');
        page.source = String(page.source).replace(
          '<script',
          `<script async src="/${file}"></script>$&`,
        );
      },
    },
  };
}

/** Adds the script that decrypts pushes. A classic service worker cannot import the app's chunks, which are modules. */
function bundleDecryptor(): Plugin {
  return {
    name: 'parley:bundle-decryptor',
    async generateBundle(_options, bundle) {
      const entry = join(import.meta.dirname, 'src/worker/push-decryptor.ts');
      const built = await build({
        configFile: false,
        publicDir: false,
        logLevel: 'error',
        build: {
          write: false,
          target: 'es2023',
          lib: { entry, formats: ['iife'], name: 'decryptor' },
          rolldownOptions: { output: { entryFileNames: 'worker/e2ee-[hash].js', minify: true } },
        },
      });
      const [script] = [built].flat().flatMap((one) => ('output' in one ? one.output : []));
      const worker = bundle[`${WORKER}.js`];
      if (script?.type !== 'chunk') throw new Error('the build has no push decryptor');
      if (worker?.type !== 'chunk' || !worker.code.includes('__DECRYPTOR__'))
        throw new Error('the service worker has no __DECRYPTOR__');
      this.emitFile({ type: 'asset', fileName: script.fileName, source: script.code });
      worker.code = worker.code.replaceAll('__DECRYPTOR__', `/${script.fileName}`);
    },
  };
}

/** Adds the SDK as a single ES module, for applications that have no bundler. The web client does not load it. */
function bundleSdk(): Plugin {
  return {
    name: 'parley:bundle-sdk',
    async writeBundle({ dir = 'dist' }) {
      await build({
        configFile: false,
        publicDir: false,
        logLevel: 'error',
        build: {
          outDir: dir,
          emptyOutDir: false,
          target: 'es2023',
          license: recordLicenses('sdk'),
          lib: { entry: createRequire(import.meta.url).resolve('@parley/sdk'), formats: ['es'] },
          rolldownOptions: {
            output: { entryFileNames: 'parley-sdk.js', codeSplitting: false, minify: true },
          },
        },
      });
    },
  };
}

/** Adds `<parley-chat>` for other sites' pages. The web client does not load it, and its service worker does not cache it. */
function bundleElement(): Plugin {
  return {
    name: 'parley:bundle-element',
    async writeBundle({ dir = 'dist' }) {
      await build({
        configFile: join(import.meta.dirname, '../react/vite.element.config.ts'),
        logLevel: 'error',
        build: { outDir: dir, license: recordLicenses('element') },
      });
    },
  };
}

/**
 * Copies PDF.js, which is already bundled and minified, and the data that it fetches for some documents. The legacy
 * build also supports browsers that are not the newest. The service worker does not cache these files.
 */
function copyPdfJs(): Plugin {
  return {
    name: 'parley:copy-pdfjs',
    generateBundle() {
      const root = dirname(createRequire(import.meta.url).resolve('pdfjs-dist/package.json'));
      const copy = (from: string, to = from): void => {
        const source = readFileSync(join(root, from));
        this.emitFile({ type: 'asset', fileName: `pdfjs/${to}`, source });
      };
      copy('legacy/build/pdf.min.mjs', 'pdf.js');
      copy('legacy/build/pdf.worker.min.mjs', 'worker.js');
      copy('LICENSE');
      // System fonts replace the other standard fonts, and the CSP does not allow WebAssembly.
      const wanted = {
        cmaps: /./,
        standard_fonts: /Symbol|Dingbats|FOXIT/,
        wasm: /nowasm|JBIG2|OPENJPEG/,
      };
      for (const [folder, names] of Object.entries(wanted))
        for (const name of readdirSync(join(root, folder)))
          if (names.test(name)) copy(`${folder}/${name}`);
    },
  };
}

/** `font-display: optional` waits only 100 ms, so the font must be preloaded with the page. */
function preloadFont(): Plugin {
  return {
    name: 'parley:preload-font',
    transformIndexHtml: {
      order: 'post',
      handler(_html, { bundle }) {
        const fonts = Object.keys(bundle ?? {}).filter((file) => file.endsWith('.woff2'));
        return fonts.map((file) => ({
          tag: 'link',
          attrs: {
            rel: 'preload',
            href: `/${file}`,
            as: 'font',
            type: 'font/woff2',
            crossorigin: '',
          },
          injectTo: 'head' as const,
        }));
      },
    },
  };
}

/** Matches the admin console's files, which are useless without the server. */
const OF_CONSOLE = /^assets\/admin-/;

/** Gives the service worker the list of files needed to start offline. */
function listFiles(): Plugin {
  return {
    name: 'parley:list-files',
    generateBundle: {
      // Vite first removes the scripts of chunks that contain only styles.
      order: 'post',
      handler(_options, bundle) {
        const worker = bundle[`${WORKER}.js`];
        if (worker?.type !== 'chunk') throw new Error('the build has no service worker');
        const files = Object.keys(bundle).filter(
          (file) =>
            file.startsWith('assets/') &&
            !/^assets\/(?:docs|highlight)[-.]/.test(file) &&
            !OF_CONSOLE.test(file),
        );
        const marked = /["'`]__FILES__["'`]/;
        if (!marked.test(worker.code)) throw new Error('the service worker has no __FILES__');
        const paths = ['/', '/icon.svg', ...files.map((file) => `/${file}`)];
        worker.code = worker.code.replace(marked, JSON.stringify(paths).slice(1, -1));
      },
    },
  };
}
