/** Shows and sends messages that are written gradually, such as a language model's answers. It needs no DOM. */
export { formatPreview } from './streaming/format-preview.ts';
export { streamMessage, type StreamResult } from './streaming/stream-message.ts';
