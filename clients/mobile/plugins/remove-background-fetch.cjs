/** `expo-task-manager` declares background fetch, which the app does not use. App Review rejects unused modes. */
const { withInfoPlist } = require('expo/config-plugins');

module.exports = (config) =>
  withInfoPlist(config, (next) => {
    const modes = next.modResults.UIBackgroundModes ?? [];
    next.modResults.UIBackgroundModes = modes.filter((mode) => mode !== 'fetch');
    return next;
  });
