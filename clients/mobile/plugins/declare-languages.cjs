/** iOS offers a per-app language setting and a right-to-left layout only for declared languages. */
const { LANGUAGES } = require('../../../core/portable/i18n/languages.ts');

module.exports = (config) => {
  config.ios.infoPlist.CFBundleLocalizations = Object.keys(LANGUAGES);
  return config;
};
