// Turns the manifests of the published packages, in a throwaway checkout, into what users get: no longer
// private, without development fields, and with links to the repository. Fails if the given tag does not
// match the version, or if the repository has no public address.
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';

const root = new URL('../../', import.meta.url);
const [tag] = process.argv.slice(2);

function fail(why) {
  console.error(`publish-manifest: ${why}`);
  process.exit(1);
}

/** The repository's web page. For provenance, npm requires the repository in which the workflow runs. */
function repositoryPage() {
  const { GITHUB_SERVER_URL: server, GITHUB_REPOSITORY: name } = process.env;
  if (server && name) return `${server}/${name}`;
  const remote = spawnSync('git', ['remote', 'get-url', 'origin'], { cwd: root, encoding: 'utf8' });
  // An HTTPS or SSH address. It may contain credentials, which must be neither published nor printed.
  const address = /^(?:(?:https|ssh):\/\/)?(?:[^/]+@)?github\.com[:/]([\w-]+\/[\w.-]+?)(?:\.git)?\/?$/;
  const [, path] = address.exec(remote.stdout?.trim()) ?? [];
  if (path) return `https://github.com/${path}`;
  fail(
    'the package needs links to its public repository, but the remote "origin" is missing or not on GitHub. ' +
      'Clone the public repository, or run: git remote set-url origin https://github.com/OWNER/NAME.git',
  );
}

const page = repositoryPage();
for (const directory of ['.', 'packages/review']) {
  const file = new URL(`${directory}/package.json`, root);
  const {
    private: _,
    workspaces,
    scripts,
    devDependencies,
    allowScripts,
    overrides,
    resolutions,
    ...manifest
  } = JSON.parse(readFileSync(file, 'utf8'));
  if (tag !== `v${manifest.version}`)
    fail(`${manifest.name} has version ${manifest.version}, which does not match the tag ${tag}`);
  const isRoot = directory === '.';
  const links = {
    repository: { type: 'git', url: `git+${page}.git`, ...(!isRoot && { directory }) },
    bugs: { url: `${page}/issues` },
    homepage: isRoot ? `${page}#readme` : `${page}/tree/${tag}/${directory}#readme`,
  };
  writeFileSync(file, `${JSON.stringify({ ...manifest, ...links }, null, 2)}\n`);
}
