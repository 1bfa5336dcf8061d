/**
 * Provides time formatters, relative to the current day, to every component in the shell. Components re-render when the
 * day or the time zone changes.
 */
import { useStore } from '@parley/sdk/react';
import { createContext, type ReactNode, useContext, useEffect, useMemo } from 'react';
import { Calendar } from './calendar.ts';
import type { TimeFormatter } from './times.ts';
import { getFormatLocale } from './format-locale.ts';

const CHECK_INTERVAL_MS = 15_000;

const TimesContext = createContext<TimeFormatter | undefined>(undefined);

export function useTimes(): TimeFormatter {
  const times = useContext(TimesContext);
  // Every screen in chat/ is rendered inside the provider, so a missing provider is a bug in the component tree.
  if (times === undefined) throw new TypeError('missing calendar provider');
  return times;
}

export function TimesProvider({ children }: { children: ReactNode }): ReactNode {
  const calendar = useMemo(() => new Calendar(Date.now, getFormatLocale()), []);
  useEffect(() => {
    const check = (): void => calendar.refresh();
    const timer = setInterval(check, CHECK_INTERVAL_MS);
    // Timers are throttled while the page is hidden and paused while the machine is asleep.
    document.addEventListener('visibilitychange', check);
    return () => {
      clearInterval(timer);
      document.removeEventListener('visibilitychange', check);
    };
  }, [calendar]);
  return <TimesContext.Provider value={useStore(calendar)}>{children}</TimesContext.Provider>;
}
