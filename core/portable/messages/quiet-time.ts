/** Decides whether quiet hours are in effect (docs/use/notifications.md). Push, sounds and calls share this rule. */

/** The quiet hours of one weekday. */
export interface QuietDay {
  /** 1 for Monday to 7 for Sunday. */
  readonly weekday: number;
  /** A time of day, such as 22:00. */
  readonly from: string;
  /** If earlier than `from`, the hours end on the next day. 00:00 to 24:00 is the whole day. */
  readonly to: string;
}

type TimeRange = Omit<QuietDay, 'weekday'>;

interface QuietSettings {
  readonly quietHours: (TimeRange & { readonly timeZone: string }) | null | undefined;
  readonly quietDays?: readonly QuietDay[];
}

const WEEKDAY_NAMES = ['Mon', 'Tue', 'Wed', 'Thu', 'Fri', 'Sat', 'Sun'];
const FORMATTERS_MAX = 500;

/** Creating a formatter costs far more than using it, and the push worker checks every recipient. */
const formatters = new Map<string, Intl.DateTimeFormat>();

/** Compares wall-clock times, so the hours follow daylight saving time. Times of day sort chronologically as strings. */
export function isQuietTime({ quietHours, quietDays = [] }: QuietSettings, nowMs: number): boolean {
  if (!quietHours) return false;
  const { weekday, time } = readLocalTime(quietHours.timeZone, nowMs);
  const findRange = (day: number): TimeRange | undefined =>
    quietDays.length === 0 ? quietHours : quietDays.find((each) => each.weekday === day);
  const today = findRange(weekday);
  if (today !== undefined && time >= today.from && (time < today.to || today.to < today.from))
    return true;
  const yesterday = findRange(weekday === 1 ? 7 : weekday - 1);
  // A quiet Sunday must not end at midnight if Monday's hours run overnight.
  const night = yesterday?.from === '00:00' && yesterday.to === '24:00' ? today : yesterday;
  return night !== undefined && night.to < night.from && time < night.to;
}

function readLocalTime(timeZone: string, nowMs: number): { weekday: number; time: string } {
  let formatter = formatters.get(timeZone);
  if (formatter === undefined) {
    if (formatters.size >= FORMATTERS_MAX) formatters.clear();
    formatter = new Intl.DateTimeFormat('en-GB', {
      timeZone,
      weekday: 'short',
      hour: '2-digit',
      minute: '2-digit',
      hourCycle: 'h23',
    });
    formatters.set(timeZone, formatter);
  }
  // For example, "Mon 07:05". Some runtimes add a comma.
  const text = formatter.format(nowMs);
  return { weekday: WEEKDAY_NAMES.indexOf(text.slice(0, 3)) + 1, time: text.slice(-5) };
}
