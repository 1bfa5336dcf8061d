/** Reads the declarations in export-coverage.ts. */
import type { DescField } from '@bufbuild/protobuf';
import { RESOURCES, type Coverage, type Names } from './export-coverage.ts';

export function listNames(names: Names): (readonly [string, Coverage])[] {
  return Object.entries(names).flatMap(([coverage, list]) =>
    list.split(/\s+/).map((name) => [name, coverage as Coverage] as const),
  );
}

/** Returns undefined if the field is not declared. */
export function findCoverage({ parent, localName }: DescField): Coverage | undefined {
  const declared = RESOURCES[parent.name] ?? {};
  if (typeof declared === 'string') return declared;
  return listNames(declared).find(([name]) => name === localName)?.[1];
}
