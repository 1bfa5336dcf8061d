/** Operates the controls that can be reached from the chat list, and lists what the app's source can show. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { APP } from '../browser/mobile/app-build.ts';
import type { Control, Screen } from './device/screen.ts';
import type { HermesPhone } from './hermes-phone.ts';

/** In a sheet, these would end the session, lose the keys or remove a chat from the list. */
const SKIPPED = /^(Sign out|Reset and lose|Archive|Leave|Cancel$)/;
const BACK_STEPS_MAX = 8;
const PATHS_MAX = 3;
/** The emoji picker has more than a thousand controls. */
const CONTROLS_PER_SCREEN_MAX = 50;
/** How often a screen is read while its content loads. */
const READS_MAX = 5;

/** Returns the names of the routes, and the file and line of each sheet. */
export function listScreensAndSheets(): string[] {
  const read = (path: string): string => readFileSync(join(APP, path), 'utf8');
  const routes = read('src/navigator.tsx').matchAll(/<Stack\.Screen\s+name="(\w+)"/g);
  const sheets = globSync('src/**/*.tsx', { cwd: APP }).flatMap((path) =>
    read(path)
      .split('\n')
      .flatMap((line, index) =>
        /<(Confirm|Modal|Sheet)\b/.test(line) ? `${path}:${index + 1}` : [],
      ),
  );
  return [...Array.from(routes, ([, name = '']) => name), ...sheets];
}

/** Returns the number of controls that it operated. Destructive controls come last, because they remove other paths. */
export async function explore(phone: HermesPhone): Promise<number> {
  /** For each control, the keys that lead to it from the chat list. An action can break a path, so there are several. */
  const paths = new Map<string, string[][]>();
  const safe: string[] = [];
  const destructive: string[] = [];
  const collect = (screen: Screen, path: string[]): void => {
    for (const control of screen.controls) {
      if (isSkipped(screen, control)) continue;
      const key = getKey(screen, control);
      const known = paths.get(key) ?? [];
      const place = key.split('|', 2).join('|');
      const others = [...paths.keys()].filter((other) => other.startsWith(`${place}|`));
      if (known.length === 0 && others.length >= CONTROLS_PER_SCREEN_MAX) continue;
      if (known.length === 0)
        (control.isDangerous && screen.sheets.length > 0 ? destructive : safe).push(key);
      const all = [...known, [...path, key]].toSorted((a, b) => a.length - b.length);
      paths.set(key, all.slice(0, PATHS_MAX));
    }
  };
  collect(await goHome(phone), []);
  let count = 0;
  for (let key; (key = safe.shift() ?? destructive.shift());)
    for (const path of paths.get(key) ?? []) {
      if (!(await follow(phone, path))) continue;
      count++;
      collect(await phone.readScreen(), path);
      break;
    }
  await goHome(phone);
  return count;
}

export async function goHome(phone: HermesPhone): Promise<Screen> {
  for (let step = 0; step < BACK_STEPS_MAX; step++) {
    const screen = await phone.readScreen();
    if (screen.route?.name === 'list' && screen.sheets.length === 0) return screen;
    await phone.back();
  }
  // Some screens ask before they close.
  return restart(phone);
}

async function restart(phone: HermesPhone): Promise<Screen> {
  await phone.launch();
  await phone.see('Chats');
  return phone.readScreen();
}

/** Returns false if an earlier action has removed a control of the path. */
async function follow(phone: HermesPhone, path: string[]): Promise<boolean> {
  const home = await goHome(phone);
  // A filter can hide the row.
  if (!home.controls.some((control) => getKey(home, control) === path[0])) await restart(phone);
  for (const key of path) {
    let index = -1;
    for (let reads = 0; index < 0 && reads < READS_MAX; reads++) {
      const screen = await phone.readScreen();
      index = screen.controls.findIndex((control) => getKey(screen, control) === key);
    }
    if (index < 0) return false;
    phone.operateAt(index, key.includes('|type|') ? 'Ana' : undefined);
  }
  return true;
}

/** A label counts up to its first digit, because times and counts change. */
function getKey({ route, sheets }: Screen, { action, label }: Control): string {
  return [route?.name, sheets[0], action, label.replace(/\d.*/, '').slice(0, 30)].join('|');
}

function isSkipped({ sheets }: Screen, { action, label }: Control): boolean {
  // Typing in a sheet renames a group, whose name is part of other paths.
  return sheets.length > 0 ? action === 'type' || SKIPPED.test(label) : label === 'Back';
}
