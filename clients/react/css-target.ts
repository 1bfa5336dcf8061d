/** The oldest supported browsers. For older ones, Vite would replace `:dir()` with a list of languages. */
export const CSS_TARGET: string[] = ['chrome120', 'firefox125', 'safari17', 'ios17'];
