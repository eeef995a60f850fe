/** The engine's WebAssembly in base64. `build.ts` writes this module. */
export const ENGINE: string;
