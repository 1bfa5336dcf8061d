/** The server's routes, gRPC methods, settings and metrics. */
import { globSync } from 'node:fs';
import { join } from 'node:path';
import type { DescFile } from '@bufbuild/protobuf';
import { PlainApi } from '../../../gateways/rest/plain/plain-api.ts';
import { RouteTable } from '../../../gateways/rest/routes.ts';
import { CONFIG_TABLE } from '../../../platform/config/config-table.ts';
import { listConfigNames, toEnvName } from '../../../platform/config/config.ts';
import { ROOT } from './source-files.ts';

/** Parameter names are left out, because clients do not send them. */
export function listRoutes(sources: readonly string[]): string[] {
  // The constructor only registers handlers and does not call them.
  const unused = undefined as never;
  const tabled = [
    ...new RouteTable().all().map(({ path, route }) => ({ verb: route.verb, path })),
    ...new PlainApi(unused, unused, unused).all(),
  ].map(({ verb, path }) => `${verb} ${path.replaceAll(/\{\w+\}/g, '{}')}`);
  // The other HTTP services do not have a route table. Instead, they match the path against a string or a pattern.
  const services = sources.filter((text) => text.includes('getMethods(path: string)'));
  return [
    ...tabled,
    ...findMatches(services, /'(\/[a-z][\w/.:-]*)'/g),
    ...findMatches(services, /\/\^((?:\\\/[\w-]+)+)/g).map((path) => path.replaceAll('\\', '')),
    ...findMatches(sources, /const [A-Z_]+ = '(\/v1\/[\w/.:-]+)'/g),
  ];
}

export async function listGrpcMethods(): Promise<string[]> {
  const names: string[] = [];
  for (const path of globSync('proto/**/*_pb.ts', { cwd: ROOT })) {
    const module = (await import(join(ROOT, path))) as Record<string, Partial<DescFile>>;
    for (const { typeName, methods } of Object.values(module).flatMap((one) => one.services ?? []))
      names.push(...methods.map(({ name }) => `${typeName}/${name}`));
  }
  return names;
}

export function listSettings(): string[] {
  return listConfigNames().flatMap((name) => {
    const entry = CONFIG_TABLE[name];
    const values = entry.type === 'choice' ? entry.choices.map((choice) => `=${choice}`) : [];
    return ['', ...values].map((value) => `${toEnvName(name)}${value}`);
  });
}

/** `parley cluster` parses its own flags, and passes all other flags on to its nodes. */
export function listClusterFlags(sources: readonly string[]): string[] {
  return findMatches(sources, /(?:_FLAG = \/\^|extractCount\(\s*\w+,\s*')(--[\w-]+)/g);
}

/** There is no metrics registry, and many metrics appear only with certain settings, so the names are read from the source. */
export function listMetrics(sources: readonly string[]): string[] {
  const prefixed = sources.flatMap((text) =>
    findMatches([text], /name: `(parley_\w+)\$\{/g).flatMap((prefix) =>
      findMatches([text], /(?:counter|gauge)\(\s*'(\w+)'/g).map((name) => `${prefix}${name}`),
    ),
  );
  return [
    ...prefixed,
    ...findMatches(sources, /(?:counter|gauge|samples)\(\s*'(parley_\w+)'/g),
    ...findMatches(sources, /const \w+ = '(parley_\w+_(?:total|seconds))'/g),
    // The Prometheus client's default metrics differ between platforms.
    ...findMatches(sources, /prefix: '(parley_\w+)'/g).map((prefix) => `${prefix}*`),
  ];
}

function findMatches(texts: readonly string[], pattern: RegExp): string[] {
  return texts.flatMap((text) => [...text.matchAll(pattern)].map(([, name = '']) => name));
}
