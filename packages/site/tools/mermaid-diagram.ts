/** Draws a Mermaid diagram in the browser, with the same two themes as GitHub. */
/// <reference lib="dom" />
/// <reference types="vite/client" />
import mermaidUrl from '@mermaid-js/tiny/dist/mermaid.tiny.js?url';
import { useData } from 'vitepress';
import { defineComponent, h, onMounted, ref, watch } from 'vue';
import { keepingTargetInPlace } from './link-target.ts';

/** The global that Mermaid's script defines. Its package has no types. */
declare const mermaid: {
  initialize(config: object): void;
  render(id: string, source: string): Promise<{ svg: string }>;
};

/** The notes of Mermaid's dark theme are grey on grey. These are yellow, as in its light theme. */
const DARK = {
  theme: 'dark',
  themeVariables: { noteBkgColor: '#453c14', noteBorderColor: '#a8922f', noteTextColor: '#fff5c4' },
};

/** Set by the first diagram, so that other pages do not download Mermaid. A failed download clears it. */
let loading: Promise<unknown> | undefined;
/** Each drawing needs a new id, because Mermaid removes any element that already has it. */
let drawings = 0;

function loadMermaid(): Promise<unknown> {
  loading ??= new Promise((onload, onerror) => {
    document.head.append(
      Object.assign(document.createElement('script'), { src: mermaidUrl, onload, onerror }),
    );
  }).catch(() => {
    loading = undefined;
    throw new Error(`could not load ${mermaidUrl}`);
  });
  return loading;
}

/** Shows its content, which is the diagram's text alternative, until the diagram has been drawn. */
export const MermaidDiagram = defineComponent({
  props: { encodedSource: { type: String, required: true } },
  setup(props, { slots }) {
    const { isDark } = useData();
    const svg = ref<string>();

    async function draw(): Promise<void> {
      await loadMermaid();
      mermaid.initialize({ startOnLoad: false, ...(isDark.value ? DARK : { theme: 'default' }) });
      const drawing = await mermaid.render(`diagram-${++drawings}`, decodeURIComponent(props.encodedSource));
      await keepingTargetInPlace(() => {
        svg.value = drawing.svg;
      });
    }
    onMounted(draw);
    watch(isDark, draw);

    return () =>
      svg.value ? h('figure', { class: 'diagram', innerHTML: svg.value }) : h('p', slots.default?.());
  },
});
