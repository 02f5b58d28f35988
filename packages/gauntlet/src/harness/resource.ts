/** Starts the resource process, and asks it who is using the resource. */
import { join } from 'node:path';
import { startWorker, type Worker } from '@holdfast/testkit';

const SCRIPT = new URL('../resource/main.js', import.meta.url);

export interface Contenders {
  readonly holders: readonly number[];
  readonly waiters: readonly number[];
}

export class ResourceProcess implements AsyncDisposable {
  readonly file: string;
  readonly path: string;
  readonly #worker: Worker;

  private constructor(folder: string, fenced: boolean) {
    this.path = join(folder, 'resource.sock');
    this.file = join(folder, 'resource.jsonl');
    this.#worker = startWorker(SCRIPT, {
      args: [JSON.stringify({ path: this.path, file: this.file, fenced })],
    });
  }

  static async start(folder: string, { fenced }: { readonly fenced: boolean }): Promise<ResourceProcess> {
    const resource = new ResourceProcess(folder, fenced);
    await resource.#worker.waitFor((message) => message === 'ready');
    return resource;
  }

  /** The processes that hold this lock at the resource, and those that wait for it. */
  async contenders(name: string): Promise<Contenders> {
    this.#worker.send({ who: name });
    return this.#worker.waitFor<Contenders & { who: string }>((message) => message.who === name);
  }

  /** The peak number of permits in use, for any name. */
  async peak(): Promise<number> {
    this.#worker.send({});
    const { peak } = await this.#worker.waitFor<{ peak: Record<string, number> }>(
      ({ peak }) => peak !== undefined,
    );
    return Math.max(0, ...Object.values(peak));
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#worker.kill9();
  }
}
