/** Renders TypeScript types for the JSON form of messages, as proto/codec.ts reads and writes it. */
import { ScalarType, type DescField, type DescMessage } from '@bufbuild/protobuf';

interface JsonTypeOptions {
  /** Requests get their own types, whose fields also accept undefined. */
  readonly isInput?: boolean;
  /** JSON omits default values, so a field is optional unless it is listed here as one that the server always sets. */
  readonly required?: Readonly<Record<string, readonly string[]>>;
  /** The values of string fields, by `Message.field`. */
  readonly values?: Readonly<Record<string, readonly string[]>>;
  /** The messages whose types the file imports. */
  readonly imported?: readonly string[];
}

/** Renders an interface that maps each key to its message, followed by the types that it needs. */
export function renderJsonTypes(
  title: string,
  roots: readonly (readonly [key: string, message: DescMessage])[],
  { isInput = false, required = {}, values = {}, imported = [] }: JsonTypeOptions,
): string {
  const messages = new Set<DescMessage>();
  const unused = new Set([
    ...Object.keys(values),
    ...Object.entries(required).flatMap(([name, all]) => all.map((field) => `${name}.${field}`)),
  ]);
  const refer = (message: DescMessage): string => {
    if (message.typeName.startsWith('google.')) return 'unknown';
    if (!imported.includes(message.name)) messages.add(message);
    // admin.v1 wraps requests of server.v1 that have the same names.
    const prefix = message.typeName.startsWith('parley.server.') ? 'Server' : '';
    return isInput ? `${prefix}${message.name}Input` : message.name;
  };
  const renderField = (field: DescField): string => {
    const path = `${field.parent.name}.${field.jsonName}`;
    unused.delete(path);
    let type =
      field.message === undefined ? renderScalar(field, values[path]) : refer(field.message);
    if (field.fieldKind === 'list') type = `readonly ${type}[]`;
    if (field.fieldKind === 'map') type = `Readonly<Record<string, ${type}>>`;
    const optional = required[field.parent.name]?.includes(field.jsonName) === true ? '' : '?';
    return `  readonly ${field.jsonName}${optional}: ${type}${isInput ? ' | undefined' : ''};\n`;
  };
  const rows = roots.map(([key, message]) => `  readonly ${key}: ${refer(message)};\n`);
  const parts = [`export interface ${title} {\n${rows.join('')}}\n`];
  // The loop also visits the messages that it adds. Unlike interfaces, type aliases do not merge if names collide.
  for (const message of messages) {
    const fields = message.fields.map(renderField).join('');
    const type = fields === '' ? 'object' : `{\n${fields}}`;
    parts.push(`${isInput ? '' : 'export '}type ${refer(message)} = ${type};\n`);
  }
  if (unused.size > 0)
    throw new Error(
      `${title} has no field ${[...unused].join(', ')}: update its generator in tools/`,
    );
  return parts.join('\n');
}

function renderScalar(field: DescField, values: readonly string[] | undefined): string {
  if (field.enum !== undefined)
    throw new Error(`${field.toString()} is an enum: add enums to tools/json-types.ts`);
  if (field.scalar === ScalarType.BOOL) return 'boolean';
  if (field.scalar !== ScalarType.STRING && field.scalar !== ScalarType.BYTES) return 'number';
  return values?.map((value) => `'${value}'`).join(' | ') ?? 'string';
}
