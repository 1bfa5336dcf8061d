/**
 * Writes one JSON object per log line to standard error, so that standard output contains only the ready line. Writes
 * are synchronous, so the line that explains a crash is not lost.
 */
import { pino } from 'pino';
import type { LogFields, Logger } from '../../core/monitoring/observe.ts';
import type { Config } from '../../platform/config/config-table.ts';

export type LogLevel = Config['logLevel'];

/** The part of pino's interface that is used here. */
interface Sink {
  debug(fields: object, message: string): void;
  info(fields: object, message: string): void;
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
  child(fields: object): Sink;
}

/**
 * Characters that affect terminal output but that JSON does not escape: control characters, line separators and text
 * direction marks.
 */
const OBEYED = /[\u007f-\u009f\u2028\u2029]|\p{Cf}/gu;

export function createLogger(level: LogLevel, thread: string): Logger {
  const sink = pino(
    {
      level,
      base: { thread },
      formatters: { level: (label) => ({ level: label }) },
      timestamp: pino.stdTimeFunctions.isoTime,
      hooks: { streamWrite: (line) => line.replace(OBEYED, escapeCharacter) },
    },
    pino.destination({ fd: 2, sync: true }),
  );
  return wrap(sink);
}

/** Returns the character as a JSON escape sequence. */
function escapeCharacter(character: string): string {
  const units = character.split('').map((unit) => unit.charCodeAt(0).toString(16).padStart(4, '0'));
  return units.map((unit) => `\\u${unit}`).join('');
}

function wrap(sink: Sink): Logger {
  return {
    debug: (message, fields) => sink.debug(fields ?? {}, message),
    info: (message, fields) => sink.info(fields ?? {}, message),
    warn: (message, fields) => sink.warn(fields ?? {}, message),
    error: (message, fields) => sink.error(fields ?? {}, message),
    with: (fields: LogFields) => wrap(sink.child(fields)),
  };
}
