/** An account's sessions and devices, as lists that are read in pages, most recently used first. */
import { ACCOUNT_PAGE_SIZE } from '../../../../core/rules/field-limits.ts';
import type { TimeList } from '../../../../core/paging/time-pages.ts';
import type { Caller, Device, Session } from '../contract.ts';
import type { IdentityService } from '../identity.ts';

export function getSessionList(
  identity: Pick<IdentityService, 'listSessions'>,
  caller: Caller,
): TimeList<Session> {
  return {
    prefix: 'ses',
    owner: caller.userId,
    limit: ACCOUNT_PAGE_SIZE,
    read: (after) => identity.listSessions(caller, after),
    getPosition: ({ lastSeenTimeMs, sessionId }) => ({ timeMs: lastSeenTimeMs, id: sessionId }),
  };
}

export function getDeviceList(
  identity: Pick<IdentityService, 'listDevices'>,
  caller: Caller,
): TimeList<Device> {
  return {
    prefix: 'dev',
    owner: caller.userId,
    limit: ACCOUNT_PAGE_SIZE,
    read: (after) => identity.listDevices(caller, after),
    getPosition: ({ lastSeenTimeMs = 0, deviceId }) => ({ timeMs: lastSeenTimeMs, id: deviceId }),
  };
}
