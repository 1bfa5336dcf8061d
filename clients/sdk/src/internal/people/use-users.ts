import { useEffect, useReducer } from 'react';
import type { User, UserId } from '../../protocol/contract.ts';
import { useClient } from '../../react.ts';

/** Like `usePerson`, for a list that is sorted or filtered by name. */
export function useUsers(userIds: readonly UserId[]): readonly (User | undefined)[] {
  const { people } = useClient();
  const [, render] = useReducer((count: number) => count + 1, 0);
  const list = userIds.join();
  useEffect(() => {
    if (list === '') return undefined;
    const stops = list.split(',').map((userId) => people.get(userId).subscribe(render));
    // A profile can arrive between the render and the subscription.
    render();
    return () => {
      for (const stop of stops) stop();
    };
  }, [people, list]);
  return userIds.map((userId) => people.get(userId).get());
}
