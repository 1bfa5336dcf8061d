/** Entry points that load the emoji names and custom emoji only when some text needs them. */
import type { ReactNode } from 'react';
import { lazyModule } from '../ui/lazy-module.ts';
import { EMOJI_RUN, type EmojiResolver } from '@parley/sdk/markup';
import type { CompletionProps } from './completion.tsx';

let resolver: EmojiResolver | undefined;

const useRenderer = lazyModule(() => import('./named-emoji.tsx'));
const useCompletion = lazyModule(async () => {
  const [{ Completion }, names] = await Promise.all([
    import('./completion.tsx'),
    import('./short-names.ts'),
  ]);
  resolver = names.findStandardEmoji;
  return { Completion };
});

/** A name that is sent before the names have loaded stays in the text, and `EmojiText` still shows its emoji. */
export const findLoadedEmoji: EmojiResolver = (name) => resolver?.(name);

export function EmojiText({ text }: { text: string }): ReactNode {
  const hasNames = EMOJI_RUN.test(text);
  const renderer = useRenderer(hasNames);
  return hasNames && renderer ? renderer.renderEmojiNames(text) : text;
}

export function EmojiCompletion(props: CompletionProps): ReactNode {
  const hasColon = props.text.includes(':');
  const module = useCompletion(hasColon);
  return hasColon && module && <module.Completion {...props} />;
}
