import { execFileSync } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { chromium } from 'playwright-core';

export const CHROMIUM = execFileSync(fileURLToPath(new URL('../../test/find-chromium', import.meta.url)), { encoding: 'utf8' }).trim();

// Parts of a window that Chromium makes as pages of their own: they take three times what opening a test's page does.
const UNSEEN = 'WebUIOmniboxPopup,WebUIOmniboxAimPopup,WebUIOmniboxFullPopup,InitialWebUI,PreloadTopChromeWebUI,SpareRendererForSitePerProcess';

/** Starts a browser that asks nothing of the internet, with more flags if given. */
export function launch(...flags) {
  return chromium.launch({
    executablePath: CHROMIUM,
    args: ['--disable-gpu', '--disable-quic', '--disable-background-networking', '--disable-component-update', '--disable-sync',
      `--disable-features=${UNSEEN}`, ...flags],
  });
}

/** Has a browser's pages draw ten frames a second. Without a graphics card, sixty take all that the processors have. */
export function drawSlowly(browser, deviceScaleFactor = 1) {
  const newContext = browser.newContext.bind(browser);
  browser.newContext = async (options) => {
    const context = await newContext({ deviceScaleFactor, reducedMotion: 'reduce', ...options });
    await context.addInitScript(() => {
      const request = window.requestAnimationFrame;
      window.requestAnimationFrame = (draw) => setTimeout(() => request(draw), 100 - performance.now() % 100);
      window.cancelAnimationFrame = clearTimeout;
    });
    return context;
  };
  return browser;
}
