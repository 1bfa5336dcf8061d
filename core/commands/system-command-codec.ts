/** Encodes the fields that follow the header in the system user's commands. These are on-disk formats. */
import type { ByteReader, ByteWriter } from '../bytes.ts';
import {
  COMMAND_KIND,
  type GroupChange,
  type SystemCommand,
  type UpsertExtension,
  UPSERT_FLAG,
} from './command.ts';
import { invariant } from '../invariant.ts';
import { decodeProperties, encodeProperties } from './properties-codec.ts';

const CHANGES = ['added', 'role', 'removed'] as const;
const STATES = ['open', 'closed', 'deleted'] as const;

export function isSystemKind(kind: number): kind is SystemCommand['kind'] {
  return kind >= COMMAND_KIND.upsertGroup && kind <= COMMAND_KIND.setLifecycle;
}

export function encodeSystemCommand(command: SystemCommand, out: ByteWriter): void {
  switch (command.kind) {
    case COMMAND_KIND.upsertGroup: {
      const { historyAll, sendAdminsOnly, addMembersToo, slowModeMs } = command.settings;
      out.text(command.applicationKey);
      for (const text of [command.name, command.description, command.custom])
        writeOptional(text, out);
      for (const value of [historyAll, sendAdminsOnly, addMembersToo, slowModeMs])
        writeOptional(value, out);
      writeUsers(command.members, out);
      if (command.extension !== undefined) encodeExtension(command.extension, out);
      return;
    }
    case COMMAND_KIND.manageMembers:
      out.u8(CHANGES.indexOf(command.change)).u8(command.role);
      return writeUsers(command.users, out);
    case COMMAND_KIND.restrictUser:
      out.raw(command.user);
      writeOptional(command.isBanned, out);
      return writeOptional(command.mutedUntilMs, out);
    case COMMAND_KIND.createDirect:
      return void out.raw(command.users[0]).raw(command.users[1]);
    case COMMAND_KIND.setLifecycle:
      return void out.u8(STATES.indexOf(command.state));
  }
}

function encodeExtension(extension: UpsertExtension, out: ByteWriter): void {
  const { type, customPatch, pictureMediaId, keepMs, encrypt, lock, unlock } = extension;
  for (const value of [type, customPatch, pictureMediaId, keepMs, encrypt, lock, unlock])
    writeOptional(value, out);
  encodeProperties(extension.properties ?? {}, out);
}

export function decodeSystemCommand(
  kind: SystemCommand['kind'],
  header: Omit<GroupChange, 'kind'>,
  flags: number,
  input: ByteReader,
): SystemCommand {
  const readText = (): string | undefined => (input.u8() === 0 ? undefined : input.text());
  const readNumber = (): number | undefined => (input.u8() === 0 ? undefined : input.u53());
  const readFlag = (): boolean | undefined => (input.u8() === 0 ? undefined : input.u53() === 1);
  const readUsers = (): Uint8Array[] => Array.from({ length: input.u16() }, () => input.raw(16));
  const readExtension = (): UpsertExtension => ({
    type: readText(),
    customPatch: readText(),
    pictureMediaId: readText(),
    keepMs: readNumber(),
    encrypt: readFlag(),
    lock: readNumber(),
    unlock: readNumber(),
    properties: decodeProperties(input),
  });
  switch (kind) {
    case COMMAND_KIND.upsertGroup:
      return {
        kind,
        ...header,
        applicationKey: input.text(),
        name: readText(),
        description: readText(),
        custom: readText(),
        settings: {
          historyAll: readFlag(),
          sendAdminsOnly: readFlag(),
          addMembersToo: readFlag(),
          slowModeMs: readNumber(),
        },
        members: readUsers(),
        ...((flags & UPSERT_FLAG.extension) === 0 ? {} : { extension: readExtension() }),
      };
    case COMMAND_KIND.manageMembers: {
      const change = CHANGES[input.u8()];
      invariant(change !== undefined, 'command.member-change-known');
      return { kind, ...header, change, role: input.u8(), users: readUsers() };
    }
    case COMMAND_KIND.restrictUser:
      return {
        kind,
        ...header,
        user: input.raw(16),
        isBanned: readFlag(),
        mutedUntilMs: readNumber(),
      };
    case COMMAND_KIND.createDirect:
      return { kind, ...header, users: [input.raw(16), input.raw(16)] };
    case COMMAND_KIND.setLifecycle: {
      const state = STATES[input.u8()];
      invariant(state !== undefined, 'command.lifecycle-state-known');
      return { kind, ...header, state };
    }
  }
}

function writeOptional(value: string | number | boolean | undefined, out: ByteWriter): void {
  if (value === undefined) out.u8(0);
  else if (typeof value === 'string') out.u8(1).text(value);
  else out.u8(1).u53(Number(value));
}

function writeUsers(users: readonly Uint8Array[], out: ByteWriter): void {
  out.u16(users.length);
  for (const user of users) out.raw(user);
}
