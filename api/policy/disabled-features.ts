/** Enforces the features that an application has turned off. A request that no rule covers needs no lookup. */
import { ParleyError } from '../../core/errors.ts';
import { ANY, matchesSelector, type ChatFeature } from '../../core/rules/permissions.ts';
import type { Address } from '../methods/address.ts';
import type { Caller } from '../methods/caller.ts';
import { getFeatureRules, type PolicyContext } from '../roles/confinement.ts';
import type { Routine } from '../routines/routine.ts';
import { readRole, readType } from './grants.ts';

/**
 * `target` is a conversation or its type. Without it, the action can affect any conversation, so a rule for any type
 * denies it. `action` names an indirect use of the feature.
 */
export function* requireChatFeature(
  { feature, action }: { readonly feature: ChatFeature; readonly action: string | undefined },
  target: string | Pick<Address, 'conversation'> | undefined,
  caller: Caller,
  context: PolicyContext,
): Routine<void> {
  let rules = getFeatureRules(caller, context).filter((rule) => rule.features.includes(feature));
  if (rules.length === 0) return;
  const type = typeof target === 'object' ? yield* readType(target.conversation, caller) : target;
  rules = rules.filter(
    (rule) => type === undefined || matchesSelector(rule.conversationType, type),
  );
  if (rules.length === 0) return;
  const role = rules.some((rule) => rule.role === ANY) ? ANY : yield* readRole(caller);
  const rule = rules.find((one) => one.role === role);
  if (rule === undefined) return;
  const conversationType = type ?? rule.conversationType;
  const who = role === ANY ? 'every role' : `the role ${role}`;
  const where = conversationType === ANY ? '' : ` in conversations of type ${conversationType}`;
  const effect = action === undefined ? '' : `, which also prevents ${action}`;
  throw new ParleyError(
    'ROLE_REQUIRED',
    `the ${feature} feature is off for ${who}${where}${effect}: the application's backend can change disabledFeatures`,
    { feature, role, conversationType },
  );
}
