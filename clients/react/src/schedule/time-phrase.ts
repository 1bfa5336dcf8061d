/** Parses English phrases such as "in 20 minutes" and "on Friday at 3pm" in the device's time zone. */
import { normalizeNumber } from '@parley/sdk/portable/text/typed-input';

const MINUTE_MS = 60_000;
const DAY_MINUTES = 24 * 60;
const YEAR_MS = 365 * 24 * 60 * MINUTE_MS;
const MORNING_HOUR = 9;
const NUMBERS = 'one two three four five six seven eight nine ten'.split(' ');
const WEEKDAYS = 'sunday monday tuesday wednesday thursday friday saturday'.split(' ');
const MONTHS =
  'january february march april may june july august september october november december'.split(
    ' ',
  );
const DAY_PARTS: Readonly<Record<string, number>> = {
  morning: 9,
  afternoon: 15,
  evening: 18,
  night: 20,
};
const AMOUNT = new RegExp(
  String.raw`(?:(\d{1,5}(?:\.\d{1,2})?) ?|(an?|${NUMBERS.join('|')}) )(minutes?|mins?|months?|m|hours?|hrs?|h|days?|d|weeks?|w)(?![a-z])(?: and | )?`,
  'gy',
);
const CLOCK =
  /(?:^| )(?:(?:at )?(\d{1,2})(?:[:.](\d\d))? ?([ap])\.?m\.?|(?:at )?(\d{1,2}):(\d\d)|at (\d{1,2})(?: o['’]clock)?|(?:at )?(noon|midnight))(?= |$)/;
const DAY_PART =
  /(?:^| )(?:in the |this |at )(morning|afternoon|evening|night)$|(?<=\w) (morning|afternoon|evening|night)$/;

/** Returns the plausible readings, most likely first. There are none unless the whole phrase is a time within the next year. */
export function parseTimePhrase(source: string, nowMs: number): number[] {
  const phrase = normalizeNumber(source)
    .toLowerCase()
    .replace(/[\s,]+/g, ' ')
    .trim()
    .replace(/[.!]$/, '')
    .replace('half an hour', '30 minutes')
    .replace('tonight', 'today night');
  const later = parseDuration(phrase, nowMs);
  const times = later === undefined ? parseDayAndClock(phrase, nowMs) : [later.getTime()];
  return [...new Set(times)].filter((timeMs) => timeMs > nowMs && timeMs <= nowMs + YEAR_MS);
}

/** Whether a word before a time phrase suggests that the phrase is only the end of a longer one. */
export function isTimeWord(source: string): boolean {
  const word = normalizeNumber(source)
    .toLowerCase()
    .replace(/[\s,]+$/, '');
  return (
    /^(?:after|before|until|by|next|last|this|of|and|or|from|past|today|tonight|tomorrow|yesterday|(?:day|week|month|year)s?|weekend|\d+(?:st|nd|rd|th|[ap]m)?|\d+[-/.:][\d/.-]+)$/.test(
      word,
    ) || findName([...WEEKDAYS, ...MONTHS], word) >= 0
  );
}

/** Days, weeks and months keep the time of day across a daylight saving change. */
function parseDuration(phrase: string, nowMs: number): Date | undefined {
  const amounts = [...phrase.slice(3).matchAll(AMOUNT)];
  if (`in ${amounts.map(([text]) => text).join('')}` !== phrase) return undefined;
  const time = new Date(nowMs);
  for (const [, digits, word = '', unit = ''] of amounts) {
    const count = digits === undefined ? Math.max(1, NUMBERS.indexOf(word) + 1) : Number(digits);
    if (/^(?:h|mi|m$)/.test(unit))
      time.setTime(
        time.getTime() + Math.round(count * (unit.startsWith('h') ? 60 : 1) * MINUTE_MS),
      );
    else if (!Number.isInteger(count)) return undefined;
    else if (unit.startsWith('mo')) addMonths(time, count);
    else time.setDate(time.getDate() + count * (unit.startsWith('w') ? 7 : 1));
  }
  return time;
}

/** A month after January 31 is the last day of February. */
function addMonths(time: Date, count: number): void {
  const day = time.getDate();
  time.setMonth(time.getMonth() + count);
  if (time.getDate() !== day) time.setDate(0);
}

function parseDayAndClock(phrase: string, nowMs: number): number[] {
  const clock = CLOCK.exec(phrase);
  const withoutClock = phrase.replace(CLOCK, '').trim();
  const [, part = '', partAfterDay = ''] = DAY_PART.exec(withoutClock) ?? [];
  const partHour = DAY_PARTS[part || partAfterDay];
  const day = withoutClock.replace(DAY_PART, '');
  if (phrase === '') return [];
  const readings =
    clock === null ? [(partHour ?? MORNING_HOUR) * 60] : listMinutes(clock, partHour);
  const times = readings.flatMap((minutes) => {
    const sinceMidnight = day === '' ? minutes % DAY_MINUTES : minutes;
    return (
      listDays(day, nowMs)
        .map(
          (date) => new Date(date.getFullYear(), date.getMonth(), date.getDate(), 0, sinceMidnight),
        )
        .filter((time) => time.getTime() > nowMs)
        .slice(0, day.startsWith('next ') ? 2 : 1)
        // The clocks can skip the time.
        .filter((time) => time.getHours() === Math.floor(minutes / 60) % 24)
        .map((time) => time.getTime())
    );
  });
  // "At 3" can mean the night only if no day is named and that night comes first.
  const isMidday = (timeMs: number): boolean =>
    [12, 13, 14, 15].includes(new Date(timeMs).getHours());
  const [first = 0] = day === '' ? times.sort((a, b) => a - b) : times;
  return partHour === undefined && isMidday(first) ? times.filter(isMidday) : times;
}

/** Returns each reading as minutes since the start of the day. A day's night continues past midnight. */
function listMinutes(clock: RegExpExecArray, partHour: number | undefined): number[] {
  const [, hour12, minute12, half, hour24, minute24, bareHour, name] = clock;
  if (name !== undefined) return [(name === 'noon' ? 12 : 24) * 60];
  const digits = hour12 ?? hour24 ?? bareHour ?? '';
  const [hour, minute] = [Number(digits), Number(minute12 ?? minute24 ?? 0)];
  if (minute > 59 || hour > (half === undefined ? 23 : 12)) return [];
  const am = (hour % 12) * 60 + minute;
  const [pm, overnight] = [am + DAY_MINUTES / 2, am + DAY_MINUTES];
  if (half === 'p' || hour > 12) return [pm];
  if (partHour !== undefined && partHour >= 18 && hour % 12 < 5)
    return [overnight, am, ...(half === undefined && hour === 4 ? [pm] : [])];
  if (half === 'a') return hour === 12 ? [overnight, am] : [am];
  if (partHour !== undefined) return partHour > 12 ? [pm] : hour === 12 ? [pm, am] : [am];
  if (digits.startsWith('0')) return [am];
  return hour % 12 < 7 ? [pm, am] : [am, pm];
}

/** Returns the days that the phrase can mean, earliest first. */
function listDays(phrase: string, nowMs: number): Date[] {
  const now = new Date(nowMs);
  const after = (...days: number[]): Date[] =>
    days.map((count) => new Date(now.getFullYear(), now.getMonth(), now.getDate() + count));
  if (phrase === '') return after(0, 1);
  if (phrase === 'today') return after(0);
  if (phrase === 'tomorrow') return after(1);
  if (phrase === 'next week') return after(7 - ((now.getDay() + 6) % 7));
  const [, prefix, name = ''] = /^(?:(on|this|next) )?([a-z]+)$/.exec(phrase) ?? [];
  // "Sun" and "sat" are also ordinary words.
  const weekday = prefix === undefined ? WEEKDAYS.indexOf(name) : findName(WEEKDAYS, name);
  if (weekday >= 0) {
    const days = (weekday - now.getDay() + 7) % 7;
    // On a Wednesday, "next Friday" can be in this week or in the next.
    const isThisWeek = (weekday || 7) > (now.getDay() || 7);
    return prefix === 'next' && !isThisWeek ? after(days || 7) : after(days, days + 7);
  }
  const later = /^in \S+ ?(?:day|week|month)s?$/.test(phrase) && parseDuration(phrase, nowMs);
  return later ? [later] : listDates(phrase.replace(/^on (?:the )?/, ''), now.getFullYear());
}

/** Numeric dates other than ISO dates are not accepted, because 3/4 can be in March or in April. */
function listDates(phrase: string, thisYear: number): Date[] {
  const {
    year,
    month = '',
    day,
  } = (
    /^(?<year>\d{4})-(?<month>\d\d)-(?<day>\d\d)$/.exec(phrase) ??
    /^(?<month>[a-z]+) (?<day>\d\d?)(?:st|nd|rd|th)?(?: (?<year>\d{4}))?$/.exec(phrase) ??
    /^(?<day>\d\d?)(?:st|nd|rd|th)? (?:of )?(?<month>[a-z]+)(?: (?<year>\d{4}))?$/.exec(phrase)
  )?.groups ?? {};
  const index = /\d/.test(month) ? Number(month) - 1 : findName(MONTHS, month);
  return (year === undefined ? [thisYear, thisYear + 1] : [Number(year)])
    .map((each) => new Date(each, index, Number(day)))
    .filter((date) => date.getMonth() === index);
}

/** Also accepts abbreviations of at least three letters. */
function findName(names: readonly string[], word: string): number {
  return word.length < 3 ? -1 : names.findIndex((name) => name.startsWith(word));
}
