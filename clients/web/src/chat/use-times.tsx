/**
 * Provides every component in the shell with time formatting relative to the current day. Components re-render when the
 * day or the time zone changes.
 */
import { useStore } from '@parley/sdk/react';
import { createContext, type ReactNode, useContext, useEffect, useMemo } from 'react';
import { Calendar } from '../text/calendar.ts';
import type { Times } from '../text/times.ts';
import { chosenLanguage, localeFor } from '../words/words.ts';

const LOOK_EVERY_MS = 15_000;

const TimesContext = createContext<Times | undefined>(undefined);

export function useTimes(): Times {
  const times = useContext(TimesContext);
  // Every screen in chat/ is rendered inside the provider, so a missing provider is a bug in the component tree.
  if (times === undefined) throw new TypeError('missing calendar provider');
  return times;
}

export function TimesProvider({ children }: { children: ReactNode }): ReactNode {
  const calendar = useMemo(
    () => new Calendar(Date.now, localeFor(chosenLanguage(), navigator.languages)),
    [],
  );
  useEffect(() => {
    const look = (): void => calendar.look();
    const timer = setInterval(look, LOOK_EVERY_MS);
    // Timers are delayed on a hidden page and paused on a sleeping machine.
    document.addEventListener('visibilitychange', look);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', look);
    };
  }, [calendar]);
  return <TimesContext value={useStore(calendar)}>{children}</TimesContext>;
}
