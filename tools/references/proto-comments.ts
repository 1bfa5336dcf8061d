/** Reads the public API's doc comments from proto/, because the descriptors in proto/gen do not include comments. */
import { execFileSync } from 'node:child_process';
import { fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorSetSchema, type FileDescriptorProto } from '@bufbuild/protobuf/wkt';
import { getSchemaName } from '../../gateways/rest/schema-name.ts';

export interface ProtoComments {
  /** Markdown, keyed by a name such as `Auth`. */
  readonly services: ReadonlyMap<string, string>;
  /** Markdown, keyed by a name such as `Auth.LogIn`. */
  readonly methods: ReadonlyMap<string, string>;
  /** Single-line descriptions that use the JSON field names, keyed by `Message` or `Message.field`. */
  readonly types: ReadonlyMap<string, string>;
}

const PACKAGES: ReadonlySet<string> = new Set([
  'parley.v1',
  'parley.client.v1',
  'parley.events.v1',
  'parley.server.v1',
]);
/** Field numbers from descriptor.proto. These make up the path that identifies which element a comment belongs to. */
const MESSAGES = 4;
const SERVICES = 6;
/** The fields of a message, or the methods of a service. */
const MEMBERS = 2;
/** Field names that are also string values, with the message that has the field. Other comments mean the value. */
const AMBIGUOUS_NAMES: ReadonlyMap<string, string> = new Map([['mention_all', 'Sealed']]);
const IMAGE_BYTES_MAX = 16 * 1024 * 1024;

export function readProtoComments(): ProtoComments {
  const image = execFileSync('node_modules/.bin/buf', ['build', 'proto', '--output', '-'], {
    maxBuffer: IMAGE_BYTES_MAX,
  });
  const files = fromBinary(FileDescriptorSetSchema, image).file.filter((file) =>
    PACKAGES.has(file.package),
  );
  const fields = files.flatMap(({ messageType }) => messageType.flatMap(({ field }) => field));
  const jsonNames = new Map(fields.map(({ name, jsonName }) => [name, jsonName]));
  const toLine = (name: string, text: string): string =>
    text.replaceAll(/\s+/g, ' ').replaceAll(/\w+/g, (word) => {
      const owner = AMBIGUOUS_NAMES.get(word);
      const isValue = owner !== undefined && owner !== name.split('.')[0];
      return isValue ? word : (jsonNames.get(word) ?? word);
    });
  const services = files.flatMap((file) => listComments(file, SERVICES));
  const types = files.flatMap((file) => listComments(file, MESSAGES));
  return {
    services: new Map(services.filter(([name]) => !name.includes('.'))),
    methods: new Map(services.filter(([name]) => name.includes('.'))),
    types: new Map(types.map(([name, text]) => [name, toLine(name, text)])),
  };
}

/** Returns the comments on a file's messages and their fields, or on its services and their methods. */
function listComments(file: FileDescriptorProto, kind: number): [name: string, text: string][] {
  const parents =
    kind === MESSAGES
      ? file.messageType.map(
          ({ name, field }) =>
            [getSchemaName(`${file.package}.${name}`), field.map((f) => f.jsonName)] as const,
        )
      : file.service.map(
          ({ name, method }) => [name.replace(/Service$/, ''), method.map((m) => m.name)] as const,
        );
  const names = new Map<string, string>();
  for (const [i, [parent, members]] of parents.entries()) {
    names.set([kind, i].join(), parent);
    for (const [j, member] of members.entries())
      names.set([kind, i, MEMBERS, j].join(), `${parent}.${member}`);
  }
  return (file.sourceCodeInfo?.location ?? []).flatMap(({ path, leadingComments }) => {
    const name = names.get(path.join());
    const text = leadingComments.replaceAll(/^ /gm, '').trim();
    return name === undefined || text === '' ? [] : [[name, text]];
  });
}
