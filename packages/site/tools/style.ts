/** Additions to VitePress's default theme. */

/**
 * 80 columns fit on a desktop. Longer lines wrap there, except in plain text, which may be a diagram. On a
 * phone, all code scrolls, because the wrapped end of a comment would look like code.
 */
const CODE = `
  #app .vp-doc div[class*=language-] code { font-size: 12.5px; padding: 0 10px }
  @media (min-width: 768px) {
    #app .vp-doc div[class*=language-]:not(.language-text) code {
      width: auto; white-space: pre-wrap; overflow-wrap: anywhere
    }
  }`;

/** The theme shows Copy only under a mouse pointer. On a touch screen, it has a row above the code. */
const COPY = `
  @media (hover: none) {
    #app .vp-doc div[class*=language-] > button.copy { opacity: 1; top: 4px; right: 4px }
    #app .vp-doc div[class*=language-] > span.lang { display: none }
    #app .vp-doc div[class*=language-] > pre { padding-top: 44px }
  }`;

/** The theme gives all inline code the colour of links. Code inside a link has its own variable. */
const INLINE_CODE = `
  .vp-doc { --vp-code-color: currentColor }`;

/**
 * A table with many columns is set closer. On a phone, each row of a table becomes a card, and `labelCells`
 * supplies the column names.
 */
const TABLES = `
  @media (min-width: 640px) {
    #app .vp-doc table:has(th:nth-child(6)) :is(th, td) { padding: 6px 4px; font-size: 13px }
  }
  @media (max-width: 639px) {
    #app .vp-doc thead { display: none }
    #app .vp-doc :is(tbody, tr, td) { display: block }
    #app .vp-doc tr { padding: 8px 12px }
    #app .vp-doc td { padding: 2px 0; border: 0; text-align: left !important; overflow-wrap: anywhere }
    #app .vp-doc td:empty { display: none }
    #app .vp-doc td:first-child { font-weight: 600 }
    #app .vp-doc tr.group { margin-top: 20px; border: 0; background: none }
    #app .vp-doc tr.group td { font-size: 18px }
    #app .vp-doc td[data-label]::before { content: attr(data-label) ": "; color: var(--vp-c-text-2) }
  }`;

/** Mermaid measures its labels outside the page's text, so they must not get the spacing of a paragraph. */
const DIAGRAMS = `
  .vp-doc .diagram { margin: 16px 0 }
  .vp-doc .diagram svg { margin: auto }
  .vp-doc .diagram p { line-height: inherit }`;

/** A link's target gets the focus only so that Tab continues from there. */
const TARGETS = `
  .VPContent[tabindex]:focus, .vp-doc [tabindex="-1"]:focus { outline: none }`;

/**
 * The browser scrolls to whatever gets the focus, but does not know that the bars at the top cover it. On a
 * narrow screen, the theme only moves the closed sidebar aside, so Tab would still stop at its links.
 */
const FOCUS = `
  .VPDoc .content * { scroll-margin-top: 134px }
  @media (min-width: 960px) {
    .VPSidebar { scroll-padding-top: var(--vp-nav-height) }
  }
  @media (max-width: 959px) {
    #app .VPSidebar:not(.open) { visibility: hidden; transition-property: opacity, transform, visibility }
  }`;

/** A chart is drawn on white. The rotation gives its inverted colours their hues back. */
const CHARTS = `
  .dark .vp-doc img[src$=".svg"] { filter: invert(0.9) hue-rotate(180deg) }`;

/** The theme cuts a heading off after a few words, which makes all questions look alike. */
const OUTLINE = `
  #app .outline-link { white-space: normal; overflow-wrap: anywhere; line-height: 20px; padding-block: 6px }`;

const NOT_FOUND = `
  .not-found { max-width: 688px; margin: auto; padding: 64px 24px }`;

export const STYLE =
  CODE + COPY + INLINE_CODE + TABLES + DIAGRAMS + TARGETS + FOCUS + CHARTS + OUTLINE + NOT_FOUND;
