/**
 * `expo-camera` includes ML Kit's document scanner, which the app does not use. Its precompiled library ignores this
 * property, so package.json also lists it in `buildFromSource`.
 */
const { withGradleProperties } = require('expo/config-plugins');

const KEY = 'expo.camera.document-scanner-enabled';

module.exports = (config) =>
  withGradleProperties(config, (next) => {
    const others = next.modResults.filter((item) => item.key !== KEY);
    next.modResults = [...others, { type: 'property', key: KEY, value: 'false' }];
    return next;
  });
