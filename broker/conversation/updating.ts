/**
 * Updates the group properties that all members see: name, avatar, description, settings and message retention.
 * Retention is set by owners or by the operator. Owners cannot override the operator's setting. The operator can also
 * set retention for direct conversations.
 */
import { isZero, sameBytes, utf8 } from '../../core/bytes.ts';
import type { UpdateConversationCommand } from '../../core/command.ts';
import {
  appendFacts,
  committed,
  refusal,
  refused,
  unchanged,
  unknownConversation,
  type Applying,
  type Refusal,
} from './applying.ts';
import type { Applied } from './contract.ts';
import { applyEnableEncryption } from './enable-encryption.ts';
import { badText, forbidsChange, NAME_BYTES_MAX, staleVersion } from './group.ts';
import { SETTINGS_BIT, settingsByte } from './header.ts';
import { unfit } from './sealed-rows.ts';

const PICTURE_BYTES_MAX = 64;
/** Enough for 500 code points. */
const DESCRIPTION_BYTES_MAX = 2000;

export function applyUpdate(applying: Applying, command: UpdateConversationCommand): Applied {
  if (command.encrypt === true) return applyEnableEncryption(applying, command);
  const { live, conversation } = applying;
  const forbidden = forbidsUpdate(applying, command);
  if (forbidden !== undefined) return refused(applying, forbidden);
  const { header } = live;
  const stale = staleVersion(applying, command);
  if (stale !== undefined) return refused(applying, stale);
  // In an encrypted group, the name and description are shared only between members. The avatar is served by the
  // server, so it does not have to be hidden from the server.
  const isDescribed = command.name !== undefined || command.description !== undefined;
  if (header.isSealed && isDescribed) return refused(applying, unfit());
  const name = command.name === undefined ? undefined : utf8(command.name);
  if (name !== undefined && name.length > NAME_BYTES_MAX) return refused(applying, badText('name'));
  const picture = command.pictureMediaId === undefined ? undefined : utf8(command.pictureMediaId);
  if (picture !== undefined && picture.length > PICTURE_BYTES_MAX)
    return refused(
      applying,
      refusal('BAD_ID', 'the picture ID is too long', { field: 'pictureMediaId' }),
    );
  const description = command.description === undefined ? undefined : utf8(command.description);
  if (description !== undefined && description.length > DESCRIPTION_BYTES_MAX)
    return refused(applying, badText('description'));
  const fields: string[] = [];
  if (name !== undefined && !sameBytes(name, nameOf(applying))) {
    live.setName(name);
    fields.push('name');
  }
  if (picture !== undefined && !sameBytes(picture, pictureOf(applying))) {
    live.setPicture(picture);
    fields.push('pictureMediaId');
  }
  if (description !== undefined && !sameBytes(description, descriptionOf(applying))) {
    live.setDescription(description);
    fields.push('description');
  }
  if (command.settings !== undefined && setSettings(applying, command.settings))
    fields.push('settings');
  const keeps = command.keepMs !== undefined && setKeeping(applying, command);
  if (keeps) fields.push('keepMs');
  if (fields.length === 0) return unchanged(applying);
  header.etag += 1;
  const facts = { is: 'update', fields, name: command.name ?? '', closed: false } as const;
  const { row, sequence } = appendFacts(applying, command.caller, facts);
  return {
    conversation,
    answer: committed(applying, sequence),
    row,
    resourceChanged: true,
    ...(keeps ? { keeps: header.keepMs > 0 } : {}),
  };
}

/** Moves the member cursor to the caller. If the operator makes the change, there is no caller. */
function forbidsUpdate(
  applying: Applying,
  { caller, keepMs }: UpdateConversationCommand,
): Refusal | undefined {
  const { live } = applying;
  if (isZero(caller)) return live.isCreated ? undefined : unknownConversation();
  const forbidden = forbidsChange(applying, caller, keepMs !== undefined);
  if (forbidden !== undefined || keepMs === undefined || !live.header.isKeptByOperator)
    return forbidden;
  return refusal('ROLE_REQUIRED', 'the retention period is set by the server operator');
}

/** Returns whether anything changed. */
function setKeeping(
  { live }: Applying,
  { caller, keepMs = 0 }: UpdateConversationCommand,
): boolean {
  const byOperator = isZero(caller) && keepMs > 0;
  const { header } = live;
  if (keepMs === header.keepMs && byOperator === header.isKeptByOperator) return false;
  live.extendKept();
  header.keepMs = keepMs;
  header.isKeptByOperator = byOperator;
  return true;
}

function setSettings(
  applying: Applying,
  settings: NonNullable<UpdateConversationCommand['settings']>,
): boolean {
  const { header } = applying.live;
  const layoutBits = SETTINGS_BIT.sealed | SETTINGS_BIT.kept | SETTINGS_BIT.encryptedLater;
  const bits = settingsByte(settings) | (header.settings & layoutBits);
  if (bits === header.settings && settings.slowModeMs === header.slowModeMs) return false;
  header.settings = bits;
  header.slowModeMs = settings.slowModeMs;
  return true;
}

function nameOf(applying: Applying): Uint8Array {
  const { header } = applying.live;
  const at = header.at + header.nameOffset;
  return header.bytes.subarray(at, at + header.nameBytes);
}

function pictureOf(applying: Applying): Uint8Array {
  const { header } = applying.live;
  const at = header.at + header.pictureOffset;
  return header.bytes.subarray(at, at + header.pictureBytes);
}

function descriptionOf(applying: Applying): Uint8Array {
  const { header } = applying.live;
  const at = header.at + header.descriptionOffset;
  return header.bytes.subarray(at, at + header.descriptionBytes);
}
