/** Lets a backend read and change the settings of its own application. */
import type { ApplicationId } from '../../../core/rules/application.ts';
import { ParleyError } from '../../../core/errors.ts';
import { SharedCapacity } from '../../../core/concurrency/shared-capacity.ts';
import type { Fields } from '../../../proto/codec.ts';
import type * as pb from '../../../proto/gen/parley/server/v1/server_pb.ts';
import type { Application } from '../../accounts/applications/contract.ts';
import type { ApplicationRegistry } from '../../accounts/applications/registry.ts';
import {
  getEtag,
  getFeatureWarnings,
  getGrantWarnings,
} from '../../accounts/applications/settings.ts';
import { getJwtWarnings } from '../../../platform/config/jwt/provider-rules.ts';
import type { ServerHandlers } from './contract.ts';
import { hidePassword } from '../../../platform/outbound/url-credentials.ts';

/** Returns undefined if the node does not run the push service. */
export type GetPushTester = () =>
  | {
      testCredentials(
        application: Application,
        user: string,
      ): Promise<Fields<pb.TestPushCredentialsResponse>>;
    }
  | undefined;

/** Half of the registry's queue. The rest is reserved for operators. */
const UPDATES_MAX = 128;

/** `getRegistry` throws while the accounts database is unavailable. */
export function createApplicationHandlers(
  getRegistry: () => Pick<ApplicationRegistry, 'get' | 'update'>,
  getPush: GetPushTester,
): Pick<ServerHandlers, 'getApplication' | 'updateApplication' | 'testPushCredentials'> {
  const updates = new SharedCapacity<ApplicationId>(UPDATES_MAX);
  return {
    // The node's copy can lack a change that the caller just made on another node.
    getApplication: async (_, call) =>
      formatApplication((await getRegistry().get(call.application.id)).application),
    testPushCredentials: async ({ user }, call) => {
      call.addTarget(call.application.name);
      const { application } = await getRegistry().get(call.application.id);
      const push = getPush();
      if (push !== undefined) return push.testCredentials(application, user);
      throw new ParleyError(
        'FEATURE_DISABLED',
        'this server does not send notifications: ask the operator to check PARLEY_FEATURES_OFF',
      );
    },
    updateApplication: async (request, call) => {
      const { id, name } = call.application;
      call.addTarget(name);
      // A JWT creates and signs in any user, and a hook reads and rewrites every message.
      if (request.jwt !== undefined) {
        call.requireScope('users:tokens');
        call.requireScope('users:write');
      }
      if (request.sendHook !== undefined) {
        call.requireScope('messages:read');
        call.requireScope('moderate');
      }
      if (!updates.canTake(id)) {
        const message = 'too many changes to settings are in flight: send one at a time';
        throw new ParleyError('OVERLOADED', message, {}, { retryAfterMs: 1000 });
      }
      updates.take(id);
      try {
        return formatApplication((await getRegistry().update(id, request)).application);
      } finally {
        updates.release(id);
      }
    },
  };
}

/** Omits the secrets. */
export function formatApplication(application: Application): Fields<pb.Application> {
  const { name, grants, jwt, sendHook, requestsPerMinute, createTimeMs } = application;
  const { disabledFeatures: rules, apns, fcm } = application;
  return {
    name,
    number: application.id,
    confined: application.isConfined,
    policy: { grants },
    disabledFeatures: rules && { rules },
    apns: apns && { ...apns, key: '' },
    fcm: fcm && { projectId: fcm.projectId, clientEmail: fcm.clientEmail },
    jwt: jwt && { ...jwt, secret: '' },
    sendHook: sendHook && { ...sendHook, url: hidePassword(sendHook.url), secret: '' },
    staff: application.staff.map((userId) => `parley:${userId}`),
    requestsPerMinute,
    warnings: [
      ...(jwt ? getJwtWarnings(jwt) : []),
      ...getGrantWarnings(grants),
      ...getFeatureWarnings(application),
    ],
    etag: getEtag(application),
    createTimeMs,
  };
}
