import { TextWriter } from '../../../core/portable/markup/text-writer.ts';
import type { SourceText } from '../contract.ts';

/** Returns `sign` and `name`, where the name is a link if `url` is a web address. */
export function formatLink(sign: string, name: string, url: string): SourceText {
  const writer = new TextWriter();
  writer.write(`${sign} `);
  if (/^https?:\/\//.test(url)) writer.within({ type: 'link', url }, () => writer.write(name));
  else writer.write(name);
  return writer.build();
}
