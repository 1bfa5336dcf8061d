import assert from 'node:assert/strict';
import { readdirSync } from 'node:fs';
import type { DescFile } from '@bufbuild/protobuf';
import {
  ACTION_METHODS,
  EXCLUDED_METHODS,
  EXCLUDED_SERVICES,
} from '../../test/conversation-actions.ts';

const GENERATED = new URL('../../../../proto/gen/', import.meta.url);

/** Returns every method of every generated service, as `Service.Method`. */
async function listMethods(): Promise<string[]> {
  const paths = readdirSync(GENERATED, { recursive: true, encoding: 'utf8' });
  const methods: string[] = [];
  for (const path of paths.filter((each) => each.endsWith('_pb.ts'))) {
    const module = (await import(new URL(path, GENERATED).href)) as Record<string, unknown>;
    const file = Object.entries(module).find(([key]) => key.startsWith('file_'))?.[1] as DescFile;
    for (const service of file.services)
      for (const { name } of service.methods)
        methods.push(`${service.name.replace(/Service$/, '')}.${name}`);
  }
  return methods;
}

const getService = (method: string): string => method.slice(0, method.indexOf('.'));

describe('the actions of the encryption simulations', () => {
  const listed = new Set<string>(Object.values(ACTION_METHODS).flat());
  const excluded = EXCLUDED_METHODS.flatMap(({ methods }) =>
    Object.entries(methods).flatMap(([service, names]) =>
      names.split(/\s+/).map((name) => `${service}.${name}`),
    ),
  );
  let methods: string[];
  before(async () => {
    methods = await listMethods();
  });

  it('use or exclude every method', () => {
    const missing = methods.filter(
      (each) =>
        !listed.has(each) && !excluded.includes(each) && !(getService(each) in EXCLUDED_SERVICES),
    );
    assert.deepEqual(
      missing,
      [],
      `Add an action for ${missing.join(', ')} to clients/sdk/test/conversation-actions.ts, or exclude the method there with a reason.`,
    );
  });

  it('name only methods and services that exist', () => {
    const services = methods.map(getService);
    const unknown = [
      ...[...listed, ...excluded].filter((each) => !methods.includes(each)),
      ...Object.keys(EXCLUDED_SERVICES).filter((each) => !services.includes(each)),
    ];
    assert.deepEqual(unknown, []);
  });

  it('exclude no method that an action uses', () => {
    const both = [...listed].filter(
      (each) => excluded.includes(each) || getService(each) in EXCLUDED_SERVICES,
    );
    assert.deepEqual(both, []);
  });
});
