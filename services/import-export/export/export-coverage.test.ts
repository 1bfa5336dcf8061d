import assert from 'node:assert/strict';
import type { DescMessage } from '@bufbuild/protobuf';
import { MethodOptions_IdempotencyLevel as Idempotency } from '@bufbuild/protobuf/wkt';
import { describe, it } from 'mocha';
import { SERVICES } from '../../../proto/methods.ts';
import { RESOURCES } from '../testing/export-coverage.ts';
import { findCoverage, listNames } from '../testing/coverage-lookup.ts';

/** Returns the resources in the responses of read methods, and those in their exported fields. */
function listResources(): ReadonlySet<DescMessage> {
  const found = new Set<DescMessage>();
  const visit = (message: DescMessage): void => {
    if (found.has(message)) return;
    const isResponse = message.name.endsWith('Response');
    if (!isResponse) found.add(message);
    for (const field of message.fields)
      if (field.message && (isResponse || findCoverage(field) === 'exported')) visit(field.message);
  };
  for (const { output, idempotency } of SERVICES.flatMap(({ methods }) => methods))
    if (idempotency === Idempotency.NO_SIDE_EFFECTS) visit(output);
  return found;
}

function assertSameNames(existing: readonly string[], declared: readonly string[]): void {
  const problems = [
    ...existing.filter((name) => !declared.includes(name)).map((name) => `${name} is not declared`),
    ...declared.filter((name) => !existing.includes(name)).map((name) => `${name} does not exist`),
    ...declared
      .filter((name, i) => declared.indexOf(name) < i)
      .map((name) => `${name} is declared twice`),
  ];
  assert.ok(
    problems.length === 0,
    `Update services/import-export/testing/export-coverage.ts:\n${problems.join('\n')}`,
  );
}

describe('the coverage of an export', () => {
  it('declares every field of the API’s resources as exported or omitted', () => {
    assertSameNames(
      [...listResources()].flatMap(({ name, fields }) =>
        typeof RESOURCES[name] === 'string'
          ? name
          : fields.map(({ localName }) => `${name}.${localName}`),
      ),
      Object.entries(RESOURCES).flatMap(([name, declared]) =>
        typeof declared === 'string'
          ? name
          : listNames(declared).map(([field]) => `${name}.${field}`),
      ),
    );
  });
});
