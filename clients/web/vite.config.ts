/** The production build uses hashed files and nothing inline, so it works under the strictest CSP. */
import { readdirSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import react from '@vitejs/plugin-react';
import { build, defineConfig, type Plugin } from 'vite';
import { recordLicenses, writeLicenses } from './licenses/plugin.ts';

const WORKER = 'service-worker';
const SESSION = '/src/account/session.tsx';
const LISTS = ['/src/list/list-pane.tsx', '/src/sidebar/workspace-pane.tsx'];
/** The SDK's modules in the first load that lazy screens also import. */
const SDK_MODULES = [
  'client',
  'lazy-e2ee',
  'storage/indexeddb',
  'tabs/shared-tabs',
  'media/aes-gcm',
  'media/bytes',
  'media/client-files',
  'media/put-part',
  'protocol/poll',
  'workspace/attach-link-card',
  'workspace/conversation-summaries',
  'workspace/unread-conversations',
];
/** The name of the chunk that each module of the first load belongs to. */
const chunks = new Map<string, string>();

export default defineConfig({
  root: import.meta.dirname,
  plugins: [
    react(),
    preloadFont(),
    listFiles(),
    groupFirstLoad(),
    bundleSdk(),
    bundleElement(),
    copyPdfJs(),
    writeLicenses(),
  ],
  build: {
    outDir: 'dist',
    emptyOutDir: true,
    target: 'es2023',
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
          groups: [{ name: (id) => chunks.get(id) ?? null }],
          includeDependenciesRecursively: false,
        },
        // The service worker needs a stable URL at the root, so that its scope covers all pages.
        entryFileNames: ({ name }) => (name === WORKER ? '[name].js' : 'assets/[name]-[hash].js'),
      },
    },
  },
});

/**
 * Puts the modules of the first load into a few chunks. Otherwise, each lazy screen splits the modules that it shares
 * with the first load into small files, which compress poorly. A chunk imports only those listed before it.
 */
function groupFirstLoad(): Plugin {
  return {
    name: 'parley:group-first-load',
    buildEnd() {
      const ids = [...this.getModuleIds()];
      const find = (...endings: string[]): string[] =>
        ids.filter((id) => endings.some((ending) => id.endsWith(ending)));
      const getImports = (id: string): readonly string[] =>
        this.getModuleInfo(id)?.importedIds ?? [];
      const collect = (from: readonly string[], getNext = getImports): Set<string> => {
        const found = new Set(from);
        for (const id of found) for (const next of getNext(id)) found.add(next);
        return found;
      };
      // The SDK's index also exports code that only lazy screens use, so the search stops at the SDK.
      const collectOwn = (from: readonly string[]): string[] =>
        [...collect(from, (id) => (id.includes('/sdk/') ? [] : getImports(id)))].filter(
          (id) => !id.includes('/sdk/'),
        );
      const entries = ids.filter((id) => this.getModuleInfo(id)?.isEntry);
      const otherPages = collect(entries.filter((id) => !id.endsWith('/index.html')));
      const outside = collect(entries, (id) =>
        id.endsWith(SESSION)
          ? []
          : [...getImports(id), ...(this.getModuleInfo(id)?.dynamicallyImportedIds ?? [])],
      );
      const chat = collectOwn(find(SESSION));
      const [messenger = [], workspace = []] = LISTS.map((list) => collectOwn(find(list)));
      const inBoth = messenger.filter((id) => workspace.includes(id));
      const groups = {
        start: collect(getImports(find('/src/main.tsx')[0] ?? '')),
        client: collect(find(...SDK_MODULES.map((name) => `/sdk/dist/${name}.js`))),
        common: [...chat, ...inBoth].filter((id) => outside.has(id) && !id.endsWith(SESSION)),
        chat: [...chat, ...inBoth].filter((id) => !outside.has(id)),
      };
      for (const [name, members] of Object.entries(groups))
        for (const id of members)
          if (!chunks.has(id) && !otherPages.has(id) && !id.endsWith('.css')) chunks.set(id, name);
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
          lib: { entry: join(import.meta.dirname, '../sdk/dist/index.js'), formats: ['es'] },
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
const OF_CONSOLE = /^assets\/(?:\w\w-)?admin-/;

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
            !/^assets\/(?:docs|highlight|jschardet)[-.]/.test(file) &&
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
