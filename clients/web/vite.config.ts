/** The production build uses hashed files and nothing inline, so it works under the strictest CSP. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import react from '@vitejs/plugin-react';
import { build, defineConfig, type Plugin } from 'vite';

const WORKER = 'service-worker';
const SESSION = '/src/account/session.tsx';
const chatModules = new Set<string>();

export default defineConfig({
  root: import.meta.dirname,
  plugins: [react(), preloadFont(), listFiles(), findChatModules(), bundleSdk(), copyPdfJs()],
  build: {
    outDir: 'dist',
    emptyOutDir: true,
    target: 'es2023',
    assetsInlineLimit: 0,
    modulePreload: { polyfill: false },
    sourcemap: false,
    rolldownOptions: {
      preserveEntrySignatures: 'allow-extension',
      input: {
        index: join(import.meta.dirname, 'index.html'),
        docs: join(import.meta.dirname, 'docs.html'),
        [WORKER]: join(import.meta.dirname, `src/worker/${WORKER}.ts`),
      },
      output: {
        codeSplitting: {
          groups: [{ name: 'chat', test: (id) => chatModules.has(id) }],
          includeDependenciesRecursively: false,
        },
        // The service worker needs a stable URL at the root, so that its scope covers all pages.
        entryFileNames: ({ name }) => (name === WORKER ? '[name].js' : 'assets/[name]-[hash].js'),
      },
    },
  },
});

/**
 * Finds the modules that the chat always loads and that no other page uses. Without a common chunk, each lazy screen
 * splits the modules that it shares with the chat into small files, which compress poorly.
 */
function findChatModules(): Plugin {
  return {
    name: 'parley:find-chat-modules',
    buildEnd() {
      const ids = [...this.getModuleIds()];
      const outside = new Set(ids.filter((id) => this.getModuleInfo(id)?.isEntry));
      for (const id of outside) {
        const info = this.getModuleInfo(id);
        if (info === null || id.endsWith(SESSION)) continue;
        for (const next of [...info.importedIds, ...info.dynamicallyImportedIds]) outside.add(next);
      }
      // The SDK's index also exports code that only lazy screens use, so the SDK is left to the bundler.
      const inside = new Set(ids.filter((id) => id.endsWith(SESSION)));
      for (const id of inside) {
        if (id.includes('/sdk/')) continue;
        if (!outside.has(id)) chatModules.add(id);
        for (const next of this.getModuleInfo(id)?.importedIds ?? []) inside.add(next);
      }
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
          lib: { entry: join(import.meta.dirname, '../sdk/dist/index.js'), formats: ['es'] },
          rolldownOptions: {
            output: { entryFileNames: 'parley-sdk.js', codeSplitting: false, minify: true },
          },
        },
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
const OF_CONSOLE = /^assets\/(?:\w\w-)?admin-/;

/** Gives the service worker the list of files needed to start offline. */
function listFiles(): Plugin {
  return {
    name: 'parley:list-files',
    generateBundle(_options, bundle) {
      const worker = bundle[`${WORKER}.js`];
      if (worker?.type !== 'chunk') throw new Error('the build has no service worker');
      const files = Object.keys(bundle).filter(
        (file) =>
          file.startsWith('assets/') &&
          !/^assets\/(?:docs|highlight)-/.test(file) &&
          !OF_CONSOLE.test(file),
      );
      const marked = /["'`]__FILES__["'`]/;
      if (!marked.test(worker.code)) throw new Error('the service worker has no __FILES__');
      const paths = ['/', '/icon.svg', ...files.map((file) => `/${file}`)];
      worker.code = worker.code.replace(marked, JSON.stringify(paths).slice(1, -1));
    },
  };
}
