/**
 * A hold export includes the names of erased users if a legal hold has preserved them. Everywhere else, these users
 * appear as "Deleted user".
 */
import type { Wanted } from './exports.ts';
import type { Administration } from '../identity/administration.ts';

export type HeldNames = Administration['privacy']['heldNames'];

export function withHeldNames(wanted: Wanted, heldNames: HeldNames): Wanted {
  if (wanted.held !== true) return wanted;
  const people: Wanted['people'] = async (ids) => {
    const names = await heldNames(ids);
    return (await wanted.people(ids)).map((person) => {
      const name = names.find(({ userId }) => userId === person.userId);
      return name === undefined ? person : { ...person, ...name, isGone: true };
    });
  };
  return { ...wanted, people };
}
