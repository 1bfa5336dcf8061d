/** The key, custom data, type and locks that an application gave a conversation, which are stored in its header (header.ts). */
import { text, utf8 } from '../../core/bytes.ts';
import type { ApplicationData } from './contract.ts';
import {
  APPLICATION_BYTES,
  CONTROLS_BYTES,
  PROPERTY_BIT,
  SETTINGS_BIT,
  type HeaderCursor,
} from './header.ts';
import type { LiveConversation } from './live-conversation.ts';
import { BUILT_IN, getApplication } from '../../core/rules/application.ts';
import { isSystemUser } from '../../core/rules/system-user.ts';

const NONE: ApplicationData = { key: '', custom: '' };

export function readApplicationData(header: HeaderCursor): ApplicationData {
  if (!header.hasApplicationData) return NONE;
  const at = header.at + header.applicationOffset;
  const customAt = at + APPLICATION_BYTES + header.view.getUint16(at, true);
  return {
    key: text(header.bytes.subarray(at + APPLICATION_BYTES, customAt)),
    custom: text(header.bytes.subarray(customAt, header.at + header.restrictionsOffset)),
  };
}

export function writeApplicationData(live: LiveConversation, data: ApplicationData): void {
  const { header } = live;
  const [key, custom] = [utf8(data.key), utf8(data.custom)];
  const offset = header.applicationOffset;
  const bytes = APPLICATION_BYTES + key.length + custom.length;
  live.spliceHeader(offset, header.restrictionsOffset - offset, bytes);
  header.settings |= SETTINGS_BIT.application;
  const at = header.at + offset;
  header.view.setUint16(at, key.length, true);
  header.view.setUint16(at + 2, custom.length, true);
  header.bytes.set(key, at + APPLICATION_BYTES);
  header.bytes.set(custom, at + APPLICATION_BYTES + key.length);
}

export function readType(header: HeaderCursor): string {
  if (!header.hasControls) return header.isDirect || header.isGroupDm ? 'direct' : 'group';
  const at = header.at + header.controlsOffset + CONTROLS_BYTES;
  return text(header.bytes.subarray(at, header.at + header.historiesOffset));
}

export function writeControls(live: LiveConversation, type: string, locks: number): void {
  const { header } = live;
  if (type === readType(header) && locks === header.locks) return;
  const encoded = utf8(type);
  const offset = header.controlsOffset;
  live.spliceHeader(offset, header.historiesOffset - offset, CONTROLS_BYTES + encoded.length);
  header.propertyBits |= PROPERTY_BIT.controls;
  const at = header.at + offset;
  header.view.setUint16(at, locks, true);
  header.view.setUint8(at + 2, encoded.length);
  header.bytes.set(encoded, at + CONTROLS_BYTES);
}

/** Whether a backend created the conversation, or it belongs to a named application. */
export function isManaged({ creator }: HeaderCursor): boolean {
  return isSystemUser(creator) || getApplication(creator) !== BUILT_IN;
}
