/** In workerd, importing a WebAssembly file yields its compiled module. */
declare module "*.wasm" {
  const module: WebAssembly.Module;
  export default module;
}
