/** Defines `completion`, and the verbs that delegate to other packages. */
import { Argument, type Command } from 'commander';
import { SHELLS, type Shell } from '../completion/shells.ts';
import type { Ended } from './options.ts';

export function addBenchAndLab(program: Command, ended: Ended): void {
  for (const [verb, what] of [
    ['bench', 'run the benchmarks (requires @holdfast/bench)'],
    ['lab', 'explore race conditions in hand-written locks (requires @holdfast/lab)'],
    ['review', 'find locking bugs in source code (requires @holdfast/review)'],
  ] as const)
    program
      .command(verb)
      .description(what)
      .argument('[args...]', 'arguments to pass through')
      .helpOption(false)
      .allowUnknownOption()
      .passThroughOptions()
      .action((args: string[]) =>
        ended(import('../hand-over.ts').then(({ handOver }) => handOver(verb, args))),
      );
}

const MORE = `
Add one of these lines to your shell's startup file:
  bash: source <(holdfast completion bash)
  zsh:  source <(holdfast completion zsh)
  fish: holdfast completion fish | source`;

export function addCompletion(program: Command, ended: Ended): void {
  program
    .command('completion')
    .description('generate a shell completion script')
    .addArgument(new Argument('<shell>').choices([...SHELLS]))
    .addHelpText('after', MORE)
    .action((shell: Shell) =>
      ended(import('../completion/completion.ts').then(({ completion }) => completion(shell, program))),
    );
}
