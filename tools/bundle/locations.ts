/** Keeps code working that locates files relative to its own module. A use that cannot be kept fails the build. */

/** These modules locate files of the build, so they need the URL of the bundle. */
const BUNDLE_AWARE = new Set(['core/thread-file.ts', 'tools/bundle/stack-traces.ts']);
/** These packages use `__dirname` for optional features. Their manifests allow any of their files to be resolved. */
const USES_DIRNAME = /^(?:\.\.\/.*?)?node_modules\/((?:@grpc\/grpc-js|pino|thread-stream)\/.*)/;
/** Our modules create `require` from their URL, and the bundles resolve a package name as the sources do. */
const SUPPORTED = /import\.meta\.(url|resolve\((?!['`]\.))|require\.resolve/g;
const COMMENT_LINE = /^\s*(\/\/|\/?\*).*/gm;

export const LOCATION: RegExp = /import\.meta|__dirname|__filename|require\.resolve/;

/** Preserves line numbers. `toAssets` leads from the bundles to the folder that mirrors the repository's layout. */
export function rewriteLocations(code: string, path: string, toAssets: string): string {
  if (BUNDLE_AWARE.has(path)) return code;
  const installed = USES_DIRNAME.exec(path)?.[1];
  if (installed !== undefined)
    return code.replaceAll(
      '__dirname',
      `require('node:path').dirname(require.resolve('${installed}'))`,
    );
  const isPackage = path.includes('node_modules/');
  const rest = isPackage ? code : code.replaceAll(SUPPORTED, '');
  const use = LOCATION.exec(rest.replaceAll(COMMENT_LINE, ''))?.[0];
  if (use !== undefined)
    throw new Error(
      `${path} uses ${use} in a way that would break in a bundle. ${isPackage ? 'Remove its package from BUNDLED in tools/bundle/build.ts' : 'Use import.meta.url'}.`,
    );
  return code.replaceAll('import.meta.url', `new URL('${toAssets}/${path}', import.meta.url).href`);
}
