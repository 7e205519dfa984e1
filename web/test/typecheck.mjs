import { API, flattenDiagnosticMessage, JsxEmit, ModuleKind, ScriptTarget } from 'typescript/sync';

/** Returns what TypeScript says of a program in strict mode. The paths are absolute. @param {string[]} files @param {object} options */
export function typecheck(files, options) {
  const api = new API();
  try {
    const program = api.createProgram(files, {
      strict: true, noEmit: true, target: ScriptTarget.ES2022, module: ModuleKind.NodeNext, jsx: JsxEmit.ReactJSX,
      lib: ['lib.es2022.d.ts', 'lib.dom.d.ts'], types: [], skipDefaultLibCheck: true, ...options,
    });
    return [program.getProgramDiagnostics(), program.getSyntacticDiagnostics(), program.getGlobalDiagnostics(), program.getSemanticDiagnostics()].flat()
      .map((d) => `${d.fileName}:${(d.startPosition?.line ?? 0) + 1}: ${flattenDiagnosticMessage(d, '\n')}`);
  } finally {
    api.close();
  }
}
