/** Defines `completion`, and the subcommands that delegate to other packages. */
import { Argument, type Command } from 'commander';
import { SHELLS, type Shell } from '../completion/shells.ts';
import type { ExitWith } from './options.ts';

export function addDelegates(program: Command, exitWith: ExitWith): void {
  for (const [subcommand, what] of [
    ['bench', 'run the benchmarks (requires @holdfast/bench)'],
    ['lab', 'explore race conditions in hand-written locks (requires @holdfast/lab)'],
    ['review', 'find locking bugs in source code'],
  ] as const)
    program
      .command(subcommand)
      .description(what)
      .argument('[args...]', 'arguments to pass through')
      .helpOption(false)
      .allowUnknownOption()
      .passThroughOptions()
      .action((args: string[]) =>
        exitWith(import('../delegate.ts').then(({ delegate }) => delegate(subcommand, args))),
      );
}

const COMPLETION_HELP = `
Add one of these lines to your shell's startup file:
  bash: source <(holdfast completion bash)
  zsh:  source <(holdfast completion zsh)
  fish: holdfast completion fish | source`;

export function addCompletion(program: Command, exitWith: ExitWith): void {
  program
    .command('completion')
    .description('generate a shell completion script')
    .addArgument(new Argument('<shell>').choices([...SHELLS]))
    .addHelpText('after', COMPLETION_HELP)
    .action((shell: Shell) =>
      exitWith(import('../completion/completion.ts').then(({ completion }) => completion(shell, program))),
    );
}
